// SPDX-License-Identifier: Apache-2.0
#include "client/cli/cluster/cli_key_merge.h"

#include "base/check.h"
#include "client/lib/api.h"

static uint64_t intact_epoch(const struct quorate_result *page)
{
    return ((const struct result_box *)page)->keys.keys.epoch;
}

static void page_turn(const struct key_merge *merge, struct key_list *list)
{
    struct quorate_scan_options options = {.shard = merge->shard};
    struct quorate_result *last = list->page;

    list->page = NULL;
    list->at = 0;
    if (last)
        options.after = last->after;
    if (!last || last->more)
        list->err = member_held(merge->client, list->member, &options, &list->page);
    quorate_result_free(last);
    if (list->err) {
        quorate_result_free(list->page);
        list->page = NULL;
    }
    list->is_doubtful |= list->err || (list->page && intact_epoch(list->page) != merge->epoch);
}

void key_merge_init(struct key_merge *merge, const struct verify *verify, uint32_t shard)
{
    const struct shard_copies *copies = &verify->table[shard];

    *merge = (struct key_merge){
        .client = verify->client, .shard = shard, .count = copies->count, .epoch = verify->epoch};
    merge->lists = memory_new((merge->count + 1) * sizeof *merge->lists);
    for (uint32_t i = 0; i < merge->count; i++) {
        merge->lists[i].member = verify->holders[copies->copies[i].holder].id;
        page_turn(merge, &merge->lists[i]);
    }
}

static int hash_compare(const struct quorate_held *a, const struct quorate_held *b)
{
    return slice_compare(slice_of_bytes(a->hash), slice_of_bytes(b->hash));
}

bool key_merge_next(struct key_merge *merge)
{
    struct key_list *end = merge->lists + merge->count;
    const struct quorate_held *first = NULL;

    for (struct key_list *list = merge->lists; list < end; list++) {
        list->at += list->item != NULL;
        while (list->page && list->at == list->page->held_count) // a page can be empty
            page_turn(merge, list);
        list->item = list->page ? &list->page->held[list->at] : NULL;
        if (list->item && (!first || hash_compare(list->item, first) < 0))
            first = list->item;
    }
    merge->named = NULL;
    for (struct key_list *list = merge->lists; first && list < end; list++) {
        if (list->item && hash_compare(list->item, first) != 0)
            list->item = NULL;
        if (list->item && list->item->key.bucket.size)
            merge->named = list->item;
    }
    return first != NULL;
}
