// SPDX-License-Identifier: Apache-2.0
// The check passes only if every member has answered and reported nothing.
#include "client/cli/security/cli_exposure.h"

#include "base/err.h"
#include "client/cli/cli_json.h"
#include "client/quorate_access.h"
#include "node/data/security/exposure.h"

static const struct exposure_text no_answer = {
    "no_answer", "the node did not answer, so it was not checked", "start it and check again"};

static const struct exposure_text weak_hash = {
    "weak_password_hash", "the password was hashed at a lower scrypt cost than the current one",
    "once all members are upgraded, set it again with quorate user password NAME"};

struct report {
    struct cli *cli;
    struct buffer json;
    uint32_t findings;
};

// `subjects` is "nodes" or "users".
static void report_add(struct report *report, const struct exposure_text *text,
                       const char *subjects, const char *const *names, size_t count)
{
    struct output *output = &report->cli->output;

    if (!count)
        return;
    report->findings++;
    if (report->cli->format == FORMAT_JSON) {
        json_open(&report->json, NULL, '{');
        json_text(&report->json, "finding", text->name);
        json_open(&report->json, subjects, '[');
        for (size_t i = 0; i < count; i++)
            json_text(&report->json, NULL, names[i]);
        json_close(&report->json, ']');
        json_text(&report->json, "problem", text->problem);
        json_text(&report->json, "fix", text->fix);
        json_close(&report->json, '}');
        return;
    }
    for (size_t i = 0; i < count; i++)
        output_painted(output, COLOUR_BOLD, "%s%s", i ? ", " : "", names[i]);
    output_format(output, ": %s\n    fix: %s\n", text->problem, text->fix);
}

// EXPOSURE_COUNT asks whether the member failed to answer. A dead member need not answer, but it
// is still trusted, so it is checked if it does.
static bool row_has(const struct cluster_report *cluster, const struct cluster_member *row,
                    unsigned exposure)
{
    if ((row->view.member.role == ROLE_DEAD && row->err) ||
        (!row->view.owner && cluster->topology->epoch))
        return false;
    if (row->err || exposure == EXPOSURE_COUNT)
        return row->err && exposure == EXPOSURE_COUNT;
    return (row->status.exposures ^ EXPOSED(REPORTED)) >> exposure & 1;
}

static void report_nodes(struct report *report, const struct cluster_report *cluster)
{
    const char **names = arena_new(cluster->arena, cluster->count * sizeof *names);

    for (unsigned exposure = 0; exposure <= EXPOSURE_COUNT; exposure++) {
        size_t count = 0;

        for (size_t i = 0; i < cluster->count; i++) {
            if (row_has(cluster, cluster->sorted[i], exposure))
                names[count++] = cluster->sorted[i]->view.member.name;
        }
        report_add(report, exposure < EXPOSURE_COUNT ? &exposure_texts[exposure] : &no_answer,
                   "nodes", names, count);
    }
}

static int report_write(struct cli *cli, const struct cluster_report *cluster,
                        const struct quorate_access *access)
{
    struct report report = {.cli = cli};

    json_open(&report.json, NULL, '{');
    json_open(&report.json, "findings", '[');
    report_nodes(&report, cluster);
    if (access)
        report_add(&report, &weak_hash, "users", access->weak_hashes, access->weak_hash_count);
    json_close(&report.json, ']');
    if (cli->format == FORMAT_JSON)
        output_object(&cli->output, &report.json);
    else if (!report.findings)
        output_format(&cli->output, "no findings: every port is encrypted, and only ping and the "
                                    "pages that http-open allows are served without a login\n");
    buffer_done(&report.json);
    return report.findings ? err_exit(ERR_PRECONDITION) : 0;
}

int command_access_check(struct cli *cli)
{
    struct quorate_result *result = NULL;
    struct quorate_client *client;
    struct survey survey;
    int code = cli_survey(cli, &survey);

    if (code)
        return code;
    client = cli_open(cli);
    if (survey.report.topology->epoch && quorate_access_show(client, &result))
        code = complain_result(result);
    else
        code = report_write(cli, &survey.report, result ? result->access : NULL);
    quorate_result_free(result);
    quorate_close(client);
    cli_survey_done(&survey);
    return code;
}

void exposure_peer_warning(const struct cluster_report *cluster, bool only_if_on,
                           struct buffer *out)
{
    const struct exposure_text *text = &exposure_texts[EXPOSURE_PEER_OPEN];
    size_t count = 0;

    for (size_t i = 0; i < cluster->count; i++) {
        const struct cluster_member *row = cluster->sorted[i];

        if (row_has(cluster, row, EXPOSURE_PEER_OPEN) &&
            (!only_if_on || row->status.access_bypassable))
            buffer_add_format(out, "%s%s", count++ ? ", " : "", row->view.member.name);
    }
    if (count)
        buffer_add_format(out, ": access is on, but %s; %s", text->problem, text->fix);
}
