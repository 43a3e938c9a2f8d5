// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_rclone.h"

#include "base/text.h"
#include "base/text_file.h"
#include "client/cli/transfer/cli_sorter.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/prctl.h>
#include <sys/wait.h>
#include <unistd.h>

enum { CONFIG_SIZE_MAX = 16 << 20 };

static bool variable_translate(const char *from, const char *to)
{
    const char *value = getenv(from);

    return value && *value && setenv(to, value, false) == 0;
}

static const char *variable_or(const char *name, const char *fallback)
{
    const char *value = getenv(name);

    return value && *value ? value : fallback;
}

// rclone takes credentials from an AWS profile, but ignores the profile's region. As in botocore, a
// line that is indented more than the setting above it is a part of that setting.
static void profile_region_translate(void)
{
    const char *profile = variable_or("AWS_PROFILE", "default");
    struct buffer text = {0}, why = {0};
    char path[PATH_MAX], name[16], value[256];
    size_t setting_indent = SIZE_MAX;
    bool is_selected = false;
    char *rest = NULL;

    (void)snprintf(path, sizeof path, "%s/.aws/config", variable_or("HOME", ""));
    if (text_file_read(variable_or("AWS_CONFIG_FILE", path), CONFIG_SIZE_MAX, &text, &why) == 0)
        rest = (char *)text.data;
    while (rest) {
        const char *line = strsep(&rest, "\n");
        size_t indent = strspn(line, " \t");

        if (strchr("#;\r", line[indent]) || indent > setting_indent) // also an empty line
            continue;
        setting_indent = line[indent] == '[' ? SIZE_MAX : indent;
        if (sscanf(line, " [ profile %255[^]]", value) == 1 ||
            sscanf(line, " [%255[^]]", value) == 1)
            is_selected = slice_is(text_trim(slice_of_text(value)), profile);
        else if (is_selected &&
                 sscanf(line, " %15[^ \t=:] %*1[=:] %255[^ \t\r#;]", name, value) == 2 &&
                 strcasecmp(name, "region") == 0)
            (void)setenv("RCLONE_S3_REGION", value, false);
    }
    buffer_done(&text);
    buffer_done(&why);
}

// With a KMS key, an ETag is not the MD5 of the object, so rclone must not compare the two. S3
// still checks the Content-MD5 of each upload, and each file has a checksum of its own.
void rclone_configure(void)
{
    bool has_endpoint = variable_translate("AWS_ENDPOINT_URL_S3", "RCLONE_S3_ENDPOINT") ||
                        variable_translate("AWS_ENDPOINT_URL", "RCLONE_S3_ENDPOINT");
    const char *const defaults[][2] = {
        {"RCLONE_CONFIG", "/dev/null"},     {"RCLONE_S3_PROVIDER", has_endpoint ? "Other" : "AWS"},
        {"RCLONE_S3_ENV_AUTH", "true"},     {"RCLONE_S3_NO_CHECK_BUCKET", "true"},
        {"RCLONE_TRANSFERS", "16"},         {"RCLONE_LOW_LEVEL_RETRIES", "3"},
        {"RCLONE_CONTIMEOUT", "10s"},       {"RCLONE_TIMEOUT", "30s"},
        {"RCLONE_IGNORE_CHECKSUM", "true"}, {"RCLONE_S3_USE_MULTIPART_ETAG", "false"},
    };

    (void)variable_translate("AWS_REGION", "RCLONE_S3_REGION");
    (void)variable_translate("AWS_DEFAULT_REGION", "RCLONE_S3_REGION");
    profile_region_translate();
    if (variable_translate("AWS_CA_BUNDLE", "RCLONE_CA_CERT"))
        (void)unsetenv("AWS_CA_BUNDLE"); // the AWS SDK cannot apply it to rclone's transport
    for (size_t i = 0; i < sizeof defaults / sizeof *defaults; i++)
        (void)setenv(defaults[i][0], defaults[i][1], false);
    (void)unsetenv("RCLONE_PROGRESS"); // it would be mixed into the data
}

// The child must survive Ctrl-C, after which a backup finishes its restore point. It must not
// survive its parent, because it could then upload a file while the next backup runs.
static _Noreturn void child_run(const struct rclone *rclone, int output, pid_t parent)
{
    static const char missing[] = "cannot run rclone, which s3:// requires: install it\n";
    const char *arguments[RCLONE_ARGUMENTS_MAX + 2] = {"rclone"};

    memcpy(arguments + 1, rclone->arguments, sizeof rclone->arguments);
    if (setpgid(0, 0) || prctl(PR_SET_PDEATHSIG, SIGKILL) || getppid() != parent ||
        (rclone->input && dup2(rclone->input, STDIN_FILENO) < 0) ||
        dup2(output, STDOUT_FILENO) < 0 || dup2(fileno(rclone->messages), STDERR_FILENO) < 0)
        _exit(EXIT_FAILURE);
    (void)signal(SIGPIPE, SIG_DFL);
    (void)execvp(arguments[0], (char *const *)arguments);
    (void)!write(STDERR_FILENO, missing, sizeof missing - 1);
    _exit(EXIT_FAILURE);
}

void rclone_start(struct rclone *rclone)
{
    pid_t parent = getpid();
    int ends[2];

    rclone->messages = temporary_open();
    if (!rclone->messages || pipe2(ends, O_CLOEXEC)) {
        rclone->error = errno;
        return;
    }
    rclone->pid = fork();
    if (rclone->pid == 0)
        child_run(rclone, ends[1], parent);
    rclone->output = rclone->pid < 0 ? NULL : fdopen(ends[0], "r");
    if (!rclone->output) {
        rclone->error = errno;
        (void)close(ends[0]);
    }
    (void)close(ends[1]);
}

// Each message begins with a date and a time, and can have several lines. The last error about
// a file has the store's reason, which the summaries after it may lack.
static void cause_read(FILE *messages, char *out, size_t size)
{
    char line[1024];
    size_t used = 0;
    bool has_cause = false, is_skipped = false;

    (void)fseek(messages, 0, SEEK_SET);
    while (fgets(line, sizeof line, messages)) {
        int start = 0;

        line[strcspn(line, "\n")] = 0;
        (void)sscanf(line, "%*[0-9/] %*[0-9:] %n", &start);
        if (start) {
            bool is_cause =
                strncmp(line + start, "ERROR", strlen("ERROR")) == 0 && !strstr(line, ": Attempt ");

            is_skipped = has_cause && !is_cause;
            has_cause |= is_cause;
        }
        if (is_skipped)
            continue;
        used = start ? 0 : used;
        (void)snprintf(out + used, size - used, "%s%s",
                       start  ? "rclone: "
                       : used ? "; "
                              : "",
                       line + start + strspn(line + start, "\t"));
        used = strlen(out);
    }
}

int rclone_finish(struct rclone *rclone, char *out_why, size_t size)
{
    int status = 0;

    if (rclone->output)
        (void)fclose(rclone->output);
    if (rclone->pid > 0 && TEMP_FAILURE_RETRY(waitpid(rclone->pid, &status, 0)) < 0)
        rclone->error = errno;
    if (rclone->error) {
        (void)snprintf(out_why, size, "cannot run rclone with a temporary file in %s: %s",
                       temporary_directory(), strerror(rclone->error));
    } else if (status) {
        (void)snprintf(out_why, size, "rclone failed without a message");
        cause_read(rclone->messages, out_why, size);
        if (getenv("AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE") &&
            strstr(out_why, "NoCredentialProviders"))
            (void)snprintf(out_why, size,
                           "rclone: NoCredentialProviders: this rclone is too old for EKS Pod "
                           "Identity; upgrade it, or use other credentials");
    }
    if (rclone->messages)
        (void)fclose(rclone->messages);
    return rclone->error || !WIFEXITED(status) ? -1 : WEXITSTATUS(status);
}

// rclone's exit codes do not show this. The texts are those of Go and of both AWS SDKs.
bool rclone_is_outage(const char *why)
{
    static const char *const refusals[] = {"x509: ",
                                           "tls: ",
                                           "HTTP response to HTTPS",
                                           "unsupported protocol",
                                           "NoCredentialProviders",
                                           "get credentials"};
    static const char *const outages[] = {
        "send request failed", "request send failed", "dial tcp",       "read tcp",
        "write tcp",           "unexpected EOF",      "RequestTimeout", "SlowDown"};
    static const int statuses[] = {408, 429, 500, 502, 503, 504};
    const char *status = strstr(why, "status code: ");
    bool is_outage = false;

    status = status ? status : strstr(why, "StatusCode: ");
    for (size_t i = 0; status && i < sizeof statuses / sizeof *statuses; i++)
        is_outage |= strtol(strchr(status, ':') + 1, NULL, 10) == statuses[i];
    for (size_t i = 0; i < sizeof outages / sizeof *outages; i++)
        is_outage |= strstr(why, outages[i]) != NULL;
    for (size_t i = 0; i < sizeof refusals / sizeof *refusals; i++)
        is_outage &= !strstr(why, refusals[i]);
    return is_outage;
}
