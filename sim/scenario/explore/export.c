// SPDX-License-Identifier: Apache-2.0
// The page is the one that the server sends. Only site.js differs: ANSWERS maps the path and the
// body of each query to its answer, and the page offers only the settings that it finds there.
#include "sim/scenario/explore/export.h"

#include "base/diagnostic.h"
#include "base/json.h"
#include "sim/scenario/explore/site.h"
#include "sim/study/placement/placement.h"

#include <errno.h>
#include <sys/stat.h>

// Every combination is exported. The maps include each step of the first lesson (page/map.js).
static const char maps[] = "nodes=4&shards=8&vnodes={1,8}&replicas={1,3}&theta={0,1.2}&changes={,j,"
                           "d,jd,dj,jdj,b,jb,db}&key=";
static const char comparisons[] =
    "nodes={5,10,20}&shards=256&vnodes=128&replicas=3&theta={0,0.99,1.2}";

// A query that fails leaves its reason in `why`.
static void answer_add(const char *path, const char *body, struct buffer *out, struct buffer *why)
{
    struct buffer answer = {0};

    if (!why->size && !site_query_at(slice_of_text(path))(slice_of_text(body), &answer))
        buffer_add_slice(why, buffer_slice(&answer));
    json_name_given(out, slice_of_text(body));
    buffer_add_slice(out, buffer_slice(&answer));
    buffer_done(&answer);
}

// Writes the combination of this number. False if the pattern has fewer.
static bool form_expand(const char *pattern, unsigned number, struct buffer *out)
{
    for (const char *at = pattern; *at; at++) {
        const char *choice = at + 1;
        unsigned count = 1;

        if (*at != '{') {
            buffer_add_u8(out, (uint8_t)*at);
            continue;
        }
        for (; *at != '}'; at++)
            count += *at == ',';
        for (unsigned i = 0; i < number % count; i++)
            choice += strcspn(choice, ",") + 1;
        buffer_add(out, choice, strcspn(choice, ",}"));
        number /= count;
    }
    buffer_add_u8(out, 0);
    return number == 0;
}

static void forms_answer(const char *path, const char *pattern, struct buffer *out,
                         struct buffer *why)
{
    struct buffer form = {0};

    json_open(out, path + 1, '{');
    for (unsigned number = 0; form_expand(pattern, number, &form); number++) {
        answer_add(path, (const char *)form.data, out, why);
        form.size = 0;
    }
    json_close(out, '}');
    buffer_done(&form);
}

static void script_write(struct buffer *out, struct buffer *why)
{
    struct buffer answers = {0};

    buffer_add_u8(&answers, '{');
    json_open(&answers, "run", '{');
    for (const struct site_file *file = site_files; file->name; file++) {
        if (site_file_is(file, ".txt"))
            answer_add("/run", file->text, &answers, why);
    }
    json_close(&answers, '}');
    forms_answer("/map", maps, &answers, why);
    forms_answer("/comparison", comparisons, &answers, why);
    forms_answer("/ranges", "", &answers, why);
    forms_answer("/storage", "", &answers, why);
    forms_answer("/conflicts", "", &answers, why);
    forms_answer("/tail", "", &answers, why);
    json_close(&answers, '}');
    site_script(buffer_slice(&answers), out);
    buffer_done(&answers);
}

int explore_export(const char *program, const char *folder)
{
    struct arena arena = {0};
    struct buffer script = {0}, why = {0};
    int code = 0;

    if (mkdir(folder, 0777) && errno != EEXIST) {
        diagnostic_print("%s: cannot create %s: %s\n", program, folder, strerror(errno));
        return err_exit(ERR_IO);
    }
    script_write(&script, &why);
    if (why.size) {
        diagnostic_print("%s: %.*s\n", program, (int)why.size, (const char *)why.data);
        code = err_exit(ERR_IO);
    }
    for (const struct site_file *file = site_files; file->name && !code; file++) {
        if (!site_file_is(file, ".txt"))
            code = deliver_file(program, "cannot write",
                                arena_text(&arena, "%s%s", folder, file->name),
                                slice_of_text(file->text));
    }
    if (!code)
        code = deliver_file(program, "cannot write", arena_text(&arena, "%s/site.js", folder),
                            buffer_slice(&script));
    if (!code)
        code = deliver_text(program, slice_of_text(arena_text(&arena, "%s/index.html\n", folder)));
    buffer_done(&script);
    buffer_done(&why);
    arena_done(&arena);
    return code;
}
