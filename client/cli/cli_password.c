// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cli_password.h"

#include "base/err.h"
#include "net/secret.h"

#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <termios.h>
#include <unistd.h>

static const char terminal[] = "/dev/tty";

// The first line without its end. False: there is none, or it is empty or too long.
static bool line_read(FILE *from, struct buffer *out)
{
    char line[PASSWORD_MAX + 2] = "";
    size_t size;

    (void)setvbuf(from, NULL, _IONBF, 0); // no copy stays behind, and nothing else is taken
    if (!fgets(line, sizeof line, from))
        return false;
    size = strcspn(line, "\r\n");
    buffer_add(out, line, size);
    explicit_bzero(line, sizeof line);
    return size > 0 && size <= PASSWORD_MAX;
}

// What is typed does not show.
static bool typed(const char *user, const char *how, struct buffer *out)
{
    FILE *file = fopen(terminal, "r+");
    struct termios shown, hidden;
    bool is_there = file && tcgetattr(fileno(file), &shown) == 0;

    if (is_there) {
        hidden = shown;
        hidden.c_lflag &= ~(tcflag_t)ECHO;
        (void)tcsetattr(fileno(file), TCSAFLUSH, &hidden);
        (void)fprintf(file, "%s for %s: ", how, user);
        (void)fflush(file);
        is_there = line_read(file, out);
        (void)fprintf(file, "\n");
        (void)tcsetattr(fileno(file), TCSAFLUSH, &shown);
    }
    if (file)
        (void)fclose(file);
    return is_there;
}

// ---- who asks -----------------------------------------------------------------------------------

static void read_file(const char *path, struct buffer *out)
{
    FILE *file = fopen(path, "r");
    bool is_good = file && line_read(file, out);

    if (!is_good)
        complain("%s: %s", path,
                 file ? "the first line must contain the password" : strerror(errno));
    if (file)
        (void)fclose(file);
    if (!is_good)
        exit(err_exit(ERR_INVALID));
}

static void password_ask(const struct cli *cli, struct buffer *out)
{
    const char *given = getenv("QUORATE_PASSWORD");

    if (cli->password_file) {
        read_file(cli->password_file, out);
    } else if (given && *given) {
        buffer_add(out, given, strlen(given));
    } else if (!typed(cli->user, "Password", out)) {
        complain("no password was given for %s: use --password-file FILE or QUORATE_PASSWORD",
                 cli->user);
        exit(err_exit(ERR_INVALID));
    }
}

// A command may open several clients, and neither a pipe nor a prompt should be read twice.
void password_of_user(struct cli *cli, struct buffer *out)
{
    if (!cli->password.size)
        password_ask(cli, &cli->password);
    buffer_add_slice(out, buffer_slice(&cli->password));
}

// ---- a new one ----------------------------------------------------------------------------------

bool password_new(const char *user, struct buffer *out)
{
    struct buffer again = {0};
    bool is_same;

    if (!isatty(STDIN_FILENO)) {
        if (line_read(stdin, out))
            return true;
        complain("give the new password for %s on the first line of standard input, or use "
                 "--no-password",
                 user);
        return false;
    }
    is_same = typed(user, "New password", out) && typed(user, "Repeat the new password", &again) &&
              slice_equal(buffer_slice(out), buffer_slice(&again));
    secret_forget(&again);
    if (!is_same)
        complain("the passwords do not match; nothing was changed");
    return is_same;
}
