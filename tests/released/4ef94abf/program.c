// SPDX-License-Identifier: Apache-2.0
// A program written against the C headers of 4ef94abf. It uses what releases 0.3 and 0.4 added.
#include <quorate.h>
#include <quorate_changes.h>
#include <quorate_location.h>
#include <quorate_lock.h>

#include <assert.h>
#include <signal.h>
#include <string.h>

static bool is_text(struct quorate_bytes bytes, const char *text)
{
    return bytes.size == strlen(text) && memcmp(bytes.data, text, bytes.size) == 0;
}

static bool snapshot_has_news(struct quorate_client *client)
{
    struct quorate_changes_options options = {
        .bucket = quorate_text("news"), .snapshot = true, .wait_ms = 200, .mark_ms = 1};

    for (struct quorate_result *page;; options.cursor = page->changes->cursor) {
        assert(quorate_changes(client, &options, &page) == 0);
        for (size_t i = 0; i < page->changes->event_count; i++) {
            const struct quorate_event *event = &page->changes->events[i];

            if (event->kind == QUORATE_EVENT_PUT)
                return is_text(event->item.values[0].value, "2");
            assert(event->kind != QUORATE_EVENT_MARK);
        }
    }
}

int main(int argc, char **argv)
{
    struct quorate_client_options options = {.timeout_ms = 30000};
    struct quorate_range_options range = {.from = quorate_text("b"), .reverse = 1};
    struct quorate_lock_options lock = {.ttl_ms = 600000, .wait_ms = 30000};
    struct quorate_write writes[] = {{.key = quorate_key("c", "a"), .value = quorate_text("1")},
                                     {.key = quorate_key("c", "b"), .value = quorate_text("2")}};
    struct quorate_result *result, *results[2]; // left for the exit to free
    struct quorate_client *client;
    struct quorate_lease *lease;

    signal(SIGPIPE, SIG_IGN);
    assert(argc == 2 && quorate_open(argv[1], &options, &client) == 0);
    assert(quorate_use_zone(client, "a") == 0);
    assert(quorate_use_levels(client, quorate_text("c"), &(struct quorate_levels){.w = 3}) == 0);
    assert(quorate_put_many(client, writes, 2, NULL, results) == 0);
    assert(quorate_get(client, writes[1].key, NULL, &result) == 0);
    assert(is_text(result->values[0].value, "2"));
    assert(quorate_set_range(client, quorate_key("$redis.0", "tags"), &range, &result) == 0);
    assert(result->field_count == 2 && is_text(result->fields[1].name, "blue"));
    assert(quorate_bucket_show(client, quorate_text("limited"), &result) == 0);
    assert(result->quota.max_rate == 5000 && result->quota.max_bytes == 1 << 30);
    assert(quorate_quota_set(client, quorate_text("c-limited"), result->quota, NULL) == 0);
    assert(quorate_lock(client, quorate_key("c", "lock"), &lock, &lease, NULL) == 0);
    assert(quorate_lease_fence(lease) > 0 && quorate_lease_renew(lease, NULL) == 0);
    assert(quorate_lease_release(lease, NULL) == 0 && !quorate_lease_held(lease));
    quorate_lease_free(lease);
    assert(snapshot_has_news(client));
    quorate_close(client);
    return 0;
}
