// SPDX-License-Identifier: Apache-2.0
#include "node/report/diagnosis_text.h"

#include "base/check.h"
#include "base/json.h"
#include "base/plural.h"
#include "base/text.h"
#include "node/data/loss/loss.h"
#include "node/data/message.h"
#include "node/data/status.h"

enum { ITEMS_SHOWN = 4, DAY_MS = 86400000, WARNING_DAYS = 30 };

// These faults have their own impact, which a count of the running owners would understate.
enum {
    FAULTS_BESIDE_QUORUMS = 1 << FAULT_CERTIFICATE | 1 << FAULT_LOST_SHARDS | 1 << FAULT_UNFOUND
};

#define RENEW "renew with quorate secrets or your CA, install the files and send SIGHUP"

static const struct {
    const char *kind;       // in JSON
    const char *before;     // the names
    const char *one, *many; // after the names
    const char *action;
} words[FAULT_KINDS] = {
    [FAULT_LOST_SHARDS] = {"lost_shards", "lost: no complete replica of ", "", "",
                           "bring back a disk that had those shards, and check that all volumes "
                           "are mounted; to give up their data, see quorate cluster accept-loss"},
    [FAULT_UNFOUND] = {"unfound_writes", "", "", "", UNFOUND_ADVICE},
    [FAULT_PARTITION] = {"partition", "partitioned: ", "", "",
                         "repair the network between the sides; their nodes are running, so do "
                         "not replace them; for a new node, check --join"},
    [FAULT_DOWN] = {"down", "", " is down", " are down",
                    "read the log and restart the node; if its disk is lost, replace it"},
    [FAULT_SILENT] = {"silent", "", " is down or cut off", " are down or cut off",
                      "a failed machine, a hung process and a partition look the same from here; "
                      "check on the machine itself"},
    [FAULT_UNREACHABLE] = {"unreachable", "", " is unreachable", " are unreachable",
                           "a crash and a network fault look the same from here; quorate-members "
                           "--all asks every member"},
    [FAULT_STOPPED] = {"stopped", "", " stopped gracefully", " stopped gracefully",
                       "start the node again, or remove it from the cluster"},
    [FAULT_OTHER_DIRECTORY] = {"other_directory", "", " runs with another data directory",
                               " run with other data directories",
                               "check that its volume is mounted, and restart the node; if its "
                               "data is lost, add --replace"},
    [FAULT_STARTING] = {"starting", "", " is starting", " are starting",
                        "ask again in a few seconds, when the links have had time to connect"},
    [FAULT_NO_ANSWER] = {"no_answer", "", " does not answer", " do not answer",
                         "overload, a new failure and a one-way link look the same from here; "
                         "quorate-members --all asks every member"},
    [FAULT_LOOPBACK] = {"loopback", "loopback address advertised: ", "", "",
                        "other machines cannot reach that address; set advertise to the machine's "
                        "network address or correct its name in /etc/hosts, and restart the node"},
    [FAULT_OLD_RELEASE] = {"old_release", "upgrade needed: ", " runs a release that is too old",
                           " run a release that is too old", UPGRADE_ADVICE},
    [FAULT_PACKET_LOSS] =
        {"packet_loss", "packet loss: ", "", "",
         "check the network interface, cable and switch port for errors or congestion"},
    [FAULT_LINK_TIMEOUTS] = {"link_timeouts", "links keep timing out: ", "", "",
                             "connections open but then stall, as when large packets are dropped; "
                             "check the MTU of the path, for example with ping -M do -s 1472"},
    [FAULT_GOSSIP_PORT] =
        {"gossip_port", "gossip port blocked: ", "", "",
         "the node is running and its peer port works; open its gossip port for both UDP and TCP"},
    [FAULT_PEER_PORT] = {"peer_port", "peer port blocked: ", "", "",
                         "gossip works, so check the firewall for the peer port; a rejected key "
                         "or certificate looks the same, and quorate cluster status names it"},
    [FAULT_LOST_LINK] = {"lost_link", "lost link: ", "", "",
                         "check the routes and firewalls between these nodes; packet loss in "
                         "only one direction looks the same"},
    [FAULT_ONE_WAY] = {"one_way_link", "one-way link: ", "", "",
                       "connections work in the other direction, so check the firewalls on the "
                       "way to that peer port"},
    [FAULT_CERTIFICATE] = {"certificate", "certificate expired: ", "", "", RENEW},
};

void name_list_add(struct name_list *list, const char *name)
{
    char *end = list->text + list->shown_size;
    size_t room = sizeof list->text - list->shown_size;

    if (++list->count > NAME_LIST_SHOWN + 1)
        (void)snprintf(end, room, " and %u more", list->count - NAME_LIST_SHOWN);
    else
        (void)snprintf(end, room, "%s%.*s", list->count > 1 ? ", " : "", NAME_LIST_NAME_MAX, name);
    if (list->count <= NAME_LIST_SHOWN)
        list->shown_size += strlen(end);
}

// ---- sets of members ----------------------------------------------------------------------------

enum selector { WITH_FAULT, IN_PART, ON_SIDE, SLOW_BY, WITH_RECENT, CANNOT_WRITE };

static bool is_selected(const struct diagnosed_member *member, enum selector by, uint32_t value)
{
    if (by == WITH_FAULT)
        return faults_include(member->faults, value);
    if (by == SLOW_BY) // a network fault explains the slowness
        return member->slow == value &&
               !(value == SLOW_BY_NETWORK && member->faults & FAULTS_FLAKY);
    if (by == CANNOT_WRITE)
        return member->cannot_write && member->is_running;
    if (by == WITH_RECENT)
        return member->recent & value && !(member->recent & SYMPTOMS_CURRENT);
    // A member that did not answer may reach more than the rest of its side does.
    return by == IN_PART ? member->part == value
                         : member->side == value && member->contact == CONTACT_ANSWERED;
}

static bool *selection_new(const struct diagnosis *diagnosis)
{
    return arena_new(diagnosis->arena, diagnosis->count * sizeof(bool));
}

struct name_list diagnosis_names(const struct diagnosis *diagnosis, const bool *selected)
{
    bool *is_partial = selection_new(diagnosis);
    struct name_list names = {0};

    for (uint32_t i = 0; i < diagnosis->count; i++)
        is_partial[diagnosis->members[i].node] |= !selected[i];
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        uint32_t index = diagnosis->sorted[i], node = diagnosis->members[index].node;

        if (selected[index] && (node == index || is_partial[node]))
            name_list_add(&names, diagnosis->members[index].name);
    }
    return names;
}

static struct name_list names_of(const struct diagnosis *diagnosis, enum selector by,
                                 uint32_t value)
{
    bool *selected = selection_new(diagnosis), is_any = false;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        selected[i] = is_selected(&diagnosis->members[i], by, value);
        is_any |= selected[i];
    }
    if (by == ON_SIDE && !is_any)
        selected[value] = true;
    return diagnosis_names(diagnosis, selected);
}

static void names_json(const struct diagnosis *diagnosis, enum selector by, uint32_t value,
                       struct buffer *out)
{
    json_open(out, "members", '[');
    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        if (is_selected(&diagnosis->members[diagnosis->sorted[i]], by, value))
            json_text(out, NULL, diagnosis->members[diagnosis->sorted[i]].name);
    }
    json_close(out, ']');
}

// ---- the summary --------------------------------------------------------------------------------

static void parts_add(const struct diagnosis *diagnosis, struct buffer *out)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        uint32_t first = diagnosis->sorted[i];

        if (diagnosis->members[first].part == first && ++count <= ITEMS_SHOWN)
            buffer_add_format(out, "%s%s", count > 1 ? " | " : "",
                              names_of(diagnosis, IN_PART, first).text);
    }
    if (count > ITEMS_SHOWN)
        buffer_add_format(out, " | %s", count_of(count - ITEMS_SHOWN, "more side").text);
}

// Returns whether gossip misses an end of such a link, as while a partition begins or heals.
static bool links_add(const struct diagnosis *diagnosis, enum fault_kind kind, struct buffer *out)
{
    bool is_unsettled = false;
    uint32_t count = 0;

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        for (uint32_t k = 0; k < diagnosis->sorted_count; k++) {
            uint32_t from = diagnosis->sorted[i], to = diagnosis->sorted[k];
            uint32_t a = diagnosis->members[from].node, b = diagnosis->members[to].node;
            bool is_repeated = (a != from || b != to) && diagnosis_link(diagnosis, a, b) == kind;
            bool is_mutual = diagnosis_link(diagnosis, to, from) == kind;

            if (diagnosis_link(diagnosis, from, to) != kind)
                continue;
            is_unsettled |= diagnosis->members[from].reach[to] != REACH_BLOCKED;
            if (!is_repeated && (!is_mutual || i < k) && ++count <= ITEMS_SHOWN)
                buffer_add_format(out, "%s%s %s %s", count > 1 ? ", " : "",
                                  diagnosis->members[from].name, is_mutual ? "<->" : "cannot reach",
                                  diagnosis->members[to].name);
        }
    }
    if (count > ITEMS_SHOWN)
        buffer_add_format(out, " and %u more", count - ITEMS_SHOWN);
    return is_unsettled;
}

// ---- the notes ----------------------------------------------------------------------------------

static void note_add(struct diagnosis_text *text, const char *label, const char *sentence)
{
    check(text->note_count < DIAGNOSIS_NOTES_MAX);
    text->notes[text->note_count++] = (struct diagnosis_note){label, sentence};
}

// Extends the text if writes fail on more shards than lack a quorum. Each count includes the last.
static const char *writes_append(const struct diagnosis *diagnosis, const uint32_t *quorums,
                                 const char *where, const char *text)
{
    uint32_t shards = diagnosis->shards;

    if (quorums[OWNER_WRITES] < quorums[OWNER_ANSWERS])
        text = arena_text(diagnosis->arena, "%s%s%u of %u shards cannot take writes%s", text,
                          *text ? "; " : "", shards - quorums[OWNER_WRITES], shards, where);
    if (quorums[OWNER_COMPLETE] < quorums[OWNER_WRITES])
        text = arena_text(diagnosis->arena, "%s%swrites may fail on %u of %u shards%s", text,
                          *text ? "; " : "", shards - quorums[OWNER_COMPLETE], shards, where);
    return text;
}

static void quorums_describe(const struct diagnosis *diagnosis, struct diagnosis_text *text)
{
    struct arena *arena = diagnosis->arena;
    uint32_t count = 0;

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        const struct diagnosed_member *first = &diagnosis->members[diagnosis->sorted[i]];
        const char *impact = "";

        if (first->side != diagnosis->sorted[i] || ++count > ITEMS_SHOWN)
            continue;
        if (first->short_shards)
            impact = arena_text(arena, "%u of %u shards without a quorum", first->short_shards,
                                diagnosis->shards);
        impact = writes_append(diagnosis, first->quorums, "", impact);
        note_add(text, "impact",
                 arena_text(arena, "clients of %s: %s",
                            names_of(diagnosis, ON_SIDE, first->side).text,
                            *impact ? impact : "every shard has a quorum"));
    }
    if (count > 1 || diagnosis->short_count)
        note_add(text, "impact",
                 "on those shards, compare-and-set and strict quorum requests fail, and other "
                 "requests may fail or miss writes");
}

// A member that lacks enough links may miss a quorum that the rest of its side has.
static void weak_links_describe(const struct diagnosis *diagnosis, struct diagnosis_text *text)
{
    bool *selected = selection_new(diagnosis);
    struct name_list names;

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        uint32_t index = diagnosis->sorted[i], down = 0;
        const struct diagnosed_member *member = &diagnosis->members[index];
        bool is_within_side = false;

        for (uint32_t k = 0; k < diagnosis->count && member->is_running; k++) {
            const struct diagnosed_member *other = &diagnosis->members[k];
            bool is_down = reach_is_down(member->reach[k]) || reach_is_down(other->reach[index]);

            down += is_down && other->name;
            is_within_side |= is_down && other->side == member->side;
        }
        selected[index] =
            (is_within_side && 2 * down >= diagnosis->replicas) || member->faults & FAULTS_FLAKY;
    }
    names = diagnosis_names(diagnosis, selected);
    if (names.count)
        note_add(text, "impact",
                 arena_text(diagnosis->arena,
                            "requests through %s may fail even on shards that have a quorum",
                            names.text));
}

// The time that a certificate has left, such as "12 days". NULL if it has over 30 days or none.
static const char *certificate_time_left(uint64_t end_ms, uint64_t now_ms, struct arena *arena)
{
    if (end_ms <= now_ms || end_ms - now_ms > (uint64_t)WARNING_DAYS * DAY_MS)
        return NULL;
    if (end_ms - now_ms < DAY_MS)
        return "less than a day";
    return arena_text(arena, "%s", count_of((end_ms - now_ms) / DAY_MS, "day").text);
}

static void certificates_describe(const struct diagnosis *diagnosis, struct diagnosis_text *text)
{
    struct arena *arena = diagnosis->arena;
    bool *selected = selection_new(diagnosis);
    uint64_t first_ms = UINT64_MAX;
    const char *client_left =
        certificate_time_left(diagnosis->client_certificate_end_ms, diagnosis->now_ms, arena);

    for (uint32_t i = 0; i < diagnosis->sorted_count; i++) {
        const struct diagnosed_member *member = &diagnosis->members[diagnosis->sorted[i]];

        if (!certificate_time_left(member->certificate_end_ms, diagnosis->now_ms, arena))
            continue;
        selected[diagnosis->sorted[i]] = true;
        first_ms = member->certificate_end_ms < first_ms ? member->certificate_end_ms : first_ms;
    }
    if (first_ms != UINT64_MAX)
        note_add(text, "warning",
                 arena_text(arena, "%s: a node or CA certificate expires in %s; " RENEW,
                            diagnosis_names(diagnosis, selected).text,
                            certificate_time_left(first_ms, diagnosis->now_ms, arena)));
    if (client_left)
        note_add(text, "warning",
                 arena_text(arena,
                            "your client certificate or its CA expires in %s; renew it with "
                            "quorate secrets or your CA",
                            client_left));
}

static void slow_describe(const struct diagnosis *diagnosis, struct diagnosis_text *text)
{
    static const char *const advice[SLOW_REASONS] = {
        [SLOW_BY_CPU] = "often paused or short of CPU; check CPU limits, swap and other processes",
        [SLOW_BY_DISK] = "syncs take much longer than on other nodes; check the disk",
        [SLOW_BY_NETWORK] = "packets are delayed or lost; check the network"};

    text->slow = "";
    for (uint32_t reason = SLOW_BY_CPU; reason < SLOW_REASONS; reason++) {
        struct name_list names = names_of(diagnosis, SLOW_BY, reason);

        if (!names.count)
            continue;
        text->slow =
            arena_text(diagnosis->arena, "%s; warning: %s %s slow (%s)", text->slow, names.text,
                       names.count == 1 ? "is" : "are", slow_reason_words[reason]);
        note_add(text, "warning",
                 arena_text(diagnosis->arena, "%s: %s", names.text, advice[reason]));
    }
}

static void recent_describe(const struct diagnosis *diagnosis, enum symptom symptom,
                            const char *what, struct diagnosis_text *text)
{
    struct name_list names = names_of(diagnosis, WITH_RECENT, symptom);

    if (names.count)
        note_add(text, "warning",
                 arena_text(diagnosis->arena, "%s: %s within the last minute", names.text, what));
}

const char *diagnosis_flapping(const struct diagnosis *diagnosis)
{
    bool *selected = selection_new(diagnosis);
    uint32_t least = UINT32_MAX, most = 0;

    for (uint32_t i = 0; i < diagnosis->count; i++) {
        uint32_t flaps = diagnosis->members[i].flaps;

        selected[i] = flaps > 0;
        least = flaps && flaps < least ? flaps : least;
        most = flaps > most ? flaps : most;
    }
    if (!most)
        return NULL;
    return arena_text(diagnosis->arena,
                      "%s: went down or lost the network %s%u times within the last %d minutes; "
                      "check the log and the cable, and whether the process stalls",
                      diagnosis_names(diagnosis, selected).text, least < most ? "at least " : "",
                      least, FLAPPING_MINUTES);
}

const char *diagnosis_unfound(const struct diagnosis *diagnosis)
{
    const struct diagnosed_member *member = diagnosis->lacks_most;
    struct buffer names = {0};
    const char *text;

    text_add_shown(&names, member->unfound_members);
    text = arena_text(
        diagnosis->arena, "a node lacks %s that only a removed member can have (%.*s)",
        count_of(member->unfound_writes, "write").text, (int)names.size, (const char *)names.data);
    buffer_done(&names);
    return text;
}

struct diagnosis_text diagnosis_describe(const struct diagnosis *diagnosis)
{
    const char *where = diagnosis->side_count > 1 ? " on any side" : "";
    struct diagnosis_text text = {.writes =
                                      writes_append(diagnosis, diagnosis->quorums, where, "")};
    struct name_list disks = names_of(diagnosis, CANNOT_WRITE, 0);
    const char *flapping = diagnosis_flapping(diagnosis);
    struct buffer summary = {0};
    bool is_unsettled = false;

    if (diagnosis->lost)
        note_add(&text, "impact",
                 "reads of lost shards fail, only fallback nodes take their writes, and "
                 "buckets or tables whose definitions were there can fail; stop the clients");
    if (*text.writes ||
        (diagnosis->shards && diagnosis->faults & ~(unsigned)FAULTS_BESIDE_QUORUMS)) {
        quorums_describe(diagnosis, &text);
        weak_links_describe(diagnosis, &text);
    }
    if (disks.count)
        note_add(&text, "impact",
                 arena_text(diagnosis->arena,
                            "%s: the disk is full or stalled, so compare-and-set and strict writes "
                            "that need it fail, and other requests may fail",
                            disks.text));
    if (faults_include(diagnosis->faults, FAULT_CERTIFICATE))
        note_add(&text, "impact", "new TLS connections to a node with an expired certificate fail");
    for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
        struct name_list names = names_of(diagnosis, WITH_FAULT, kind);

        if (!names.count)
            continue;
        buffer_add_format(&summary, "%s%s", summary.size ? "; " : "", words[kind].before);
        if (kind == FAULT_LOST_SHARDS)
            buffer_add_format(&summary, "%s%s",
                              diagnosis->lost->count < LOSS_SHARDS_LISTED ? "" : "at least ",
                              shard_set_phrase(diagnosis->lost, diagnosis->arena));
        else if (kind == FAULT_UNFOUND)
            buffer_add_format(&summary, "%s", diagnosis_unfound(diagnosis));
        else if (kind == FAULT_PARTITION)
            parts_add(diagnosis, &summary);
        else if (kind == FAULT_LOST_LINK || kind == FAULT_ONE_WAY)
            is_unsettled |= links_add(diagnosis, kind, &summary);
        else
            buffer_add_format(&summary, "%s%s", names.text,
                              names.count == 1 ? words[kind].one : words[kind].many);
        note_add(&text, "action",
                 kind <= FAULT_PARTITION
                     ? words[kind].action
                     : arena_text(diagnosis->arena, "%s: %s", names.text, words[kind].action));
    }
    if (is_unsettled)
        note_add(&text, "action",
                 "ask again shortly, because a partition may be starting or ending");
    if (flapping)
        note_add(&text, "warning", flapping);
    recent_describe(diagnosis, SYMPTOM_RECENT_LOSS, "packets were lost", &text);
    recent_describe(diagnosis, SYMPTOM_RECENT_TIMEOUTS, "links timed out repeatedly", &text);
    recent_describe(diagnosis, SYMPTOM_RECENT_RESETS, "links were reset repeatedly", &text);
    slow_describe(diagnosis, &text);
    certificates_describe(diagnosis, &text);
    buffer_add_u8(&summary, 0);
    text.summary = (const char *)arena_copy(diagnosis->arena, buffer_slice(&summary)).data;
    buffer_done(&summary);
    return text;
}

void diagnosis_json(const struct diagnosis *diagnosis, struct buffer *out)
{
    struct diagnosis_text text = diagnosis_describe(diagnosis);

    json_open(out, "diagnosis", '{');
    json_text(out, "summary", text.summary);
    json_open(out, "faults", '[');
    for (enum fault_kind kind = 0; kind < FAULT_KINDS; kind++) {
        if (!faults_include(diagnosis->faults, kind))
            continue;
        json_open(out, NULL, '{');
        json_text(out, "kind", words[kind].kind);
        names_json(diagnosis, WITH_FAULT, kind, out);
        json_close(out, '}');
    }
    json_close(out, ']');
    json_open(out, "sides", '[');
    for (uint32_t i = 0; i < diagnosis->sorted_count && diagnosis->faults; i++) {
        const struct diagnosed_member *first = &diagnosis->members[diagnosis->sorted[i]];

        if (first->side != diagnosis->sorted[i])
            continue;
        json_open(out, NULL, '{');
        names_json(diagnosis, ON_SIDE, first->side, out);
        if (diagnosis->shards)
            json_number(out, "without_quorum", first->short_shards);
        json_close(out, '}');
    }
    json_close(out, ']');
    json_open(out, "notes", '[');
    for (uint32_t i = 0; i < text.note_count; i++) {
        json_open(out, NULL, '{');
        json_text(out, "label", text.notes[i].label);
        json_text(out, "text", text.notes[i].text);
        json_close(out, '}');
    }
    json_close(out, ']');
    if (*text.writes)
        json_text(out, "writes", text.writes);
    if (diagnosis->lost)
        json_text(out, "lost_shards",
                  shard_set_text(diagnosis->lost, SHARDS_MAX, diagnosis->arena));
    json_close(out, '}');
}
