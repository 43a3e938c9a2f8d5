// SPDX-License-Identifier: Apache-2.0
#include "client/cli/backup/backup_users.h"

#include "base/text.h"
#include "client/cli/cli_password.h"
#include "client/cli/cli_suggest.h"
#include "client/lib/api.h"
#include "client/quorate_access.h"
#include "net/secret.h"
#include "node/data/hash.h"
#include "node/data/security/access_key.h"

static int access_ask(struct quorate_client *client, enum access_action action,
                      struct quorate_result **out)
{
    struct ask ask = ask_of(METHOD_ACCESS, 0);

    ask.request.access.action = action;
    ask.is_record = true;
    return ask_wait(client, ask, out);
}

static const struct reply *reply_of(const struct quorate_result *result)
{
    return &((const struct result_box *)result)->keys;
}

int backup_users_fetch(struct quorate_client *client, struct buffer *list, bool *out_changed,
                       struct quorate_result **out)
{
    int err = access_ask(client, ACCESS_SHOW, out);

    if (err || reply_of(*out)->access.digest == (list->size ? hash_64(buffer_slice(list)) : 0))
        return err;
    quorate_result_free(*out);
    err = access_ask(client, ACCESS_EXPORT, out);
    if (err)
        return err;
    list->size = 0;
    buffer_add_slice(list, reply_of(*out)->access.export.list);
    *out_changed = true;
    return 0;
}

// ---- API keys -----------------------------------------------------------------------------------

// node/io/auth/access_keys.h describes the stored secret. The target encrypts it with its own key.
static bool key_open(const struct backup_users *users, const struct access_key *key,
                     struct buffer *secret)
{
    if (key->secret.data[0] == KEYRING_PLAIN)
        return users->keyring.count &&
               keyring_open(&users->keyring, key->secret, key->id, secret) == 0;
    buffer_add(secret, key->secret.data + 1, key->secret.size - 1);
    return key->secret.data[0] == 0;
}

// Whether the restore adds this entry.
static bool is_added(const struct backup_users *users, const struct access_entry *entry)
{
    struct access_entry owner = {.kind = ACCESS_PERSON, .user = entry->user};
    const struct access_entry *present, *saved;
    struct access_key key;

    if (entry->kind == ACCESS_SWITCH || entry->is_gone || access_find(&users->target, entry) ||
        (entry->kind == ACCESS_GRANT && !entry->rights))
        return false;
    if (access_key_read(entry, &key))
        owner.user = key.user;
    present = access_find(&users->target, &owner);
    saved = access_find(&users->saved, &owner);
    // With another password, it may be another person under an old name.
    return !present || (!present->is_gone && saved && slice_equal(present->secret, saved->secret));
}

static int keys_check(const struct backup_users *users)
{
    uint32_t opened = 0, closed = 0;

    for (uint32_t i = 0; i < users->saved.count; i++) {
        const struct access_entry *entry = &users->saved.entries[i];
        struct buffer secret = {0};
        struct access_key key;

        if (!access_key_read(entry, &key) || key.secret.data[0] != KEYRING_PLAIN)
            continue;
        if (key_open(users, &key, &secret)) {
            opened++;
        } else if (is_added(users, entry)) {
            closed++;
            complain("restore: API key %.*s of user %.*s is unusable without the old cluster key "
                     "(--cluster-key), and is left out",
                     (int)key.id.size, (const char *)key.id.data, (int)key.user.size,
                     (const char *)key.user.data);
        }
        secret_forget(&secret);
    }
    if (!users->keyring.count || opened || !closed)
        return 0;
    complain("restore: --cluster-key decrypts none of the API keys in the backup");
    return err_exit(ERR_INVALID);
}

// ---- before the restore -------------------------------------------------------------------------

// The name in a client certificate is not known here, so the node checks it later.
static const char *login_refusal(const struct backup_users *users)
{
    struct slice name = slice_of_text(users->login ? users->login : ""), all = {0};
    const struct access_entry *person = access_person(&users->target, name);
    bool is_right;

    if (!users->login)
        return users->cli->tls_files.certificate ? NULL : "no user was given";
    if (!person && (person = access_person(&users->saved, name)) && !is_added(users, person))
        return "this user was removed from the cluster";
    if (!person || (!access_allows(&users->saved, name, ACCESS_ADMIN, all, all) &&
                    !access_allows(&users->target, name, ACCESS_ADMIN, all, all)))
        return "this user is not an admin";
    users->cli->user = users->login;
    is_right = password_matches(users->cli, person->secret);
    users->cli->user = NULL;
    return is_right ? NULL : "the password is wrong";
}

static int target_read(struct backup_users *users)
{
    struct quorate_result *result;
    struct buffer list = {0};
    bool has_users = false;
    int code =
        backup_users_fetch(users->client, &list, &has_users, &result) ? complain_result(result) : 0;

    if (!code && access_decode(buffer_slice(&list), &users->target)) {
        complain("restore: the cluster's list of users is malformed");
        code = err_exit(ERR_PROTOCOL);
    }
    quorate_result_free(result);
    secret_forget(&list);
    return code;
}

static void plan_report(const struct backup_users *users)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < users->saved.count; i++) {
        const struct access_entry *entry = &users->saved.entries[i];
        const struct access_entry *present = access_find(&users->target, entry);

        if (entry->kind != ACCESS_PERSON || entry->is_gone || access_is_key(entry))
            continue;
        count += !present;
        if (present && (present->is_gone || !slice_equal(present->secret, entry->secret)))
            complain("restore: user %.*s %s", (int)entry->user.size, (const char *)entry->user.data,
                     present->is_gone ? "was removed from this cluster, and is left out"
                                      : "has a separately set password here, and gets none of the "
                                        "old grants or API keys");
    }
    if (users->saved.count)
        complain("restore: %u users to add; access control %s", count,
                 users->target.is_on  ? "stays on"
                 : users->saved.is_on ? "is turned on before the data is loaded"
                                      : "stays off");
}

int backup_users_check(struct backup_users *users, struct slice saved)
{
    const char *refusal;
    int code = target_read(users);

    if (!code && access_decode(saved, &users->saved)) {
        complain("restore: the list of users in the backup is corrupt");
        code = err_exit(ERR_DAMAGED);
    }
    refusal = !code && users->saved.is_on && !users->target.is_on ? login_refusal(users) : NULL;
    if (refusal) {
        complain("restore: the backup turns access control on, so --user must name one of its "
                 "admins of all buckets: %s",
                 refusal);
        code = err_exit(ERR_DENIED);
    }
    if (!code)
        code = keys_check(users);
    if (!code)
        plan_report(users);
    return code;
}

// ---- restoring ----------------------------------------------------------------------------------

static int entry_add(const struct backup_users *users, const struct access_entry *entry)
{
    struct ask ask = ask_of(METHOD_ACCESS, 0);
    struct quorate_result *result = NULL;
    struct buffer secret = {0};
    struct access_key key;
    bool is_usable = true;
    int code = 0;

    ask.request.access.action = entry->kind == ACCESS_GRANT ? ACCESS_GIVE : ACCESS_ADD;
    ask.request.access.user = entry->user;
    ask.request.access.secret = entry->secret;
    ask.request.bucket = entry->bucket;
    ask.request.access.prefix = entry->prefix;
    ask.request.access.rights = entry->rights;
    if (access_key_read(entry, &key)) {
        is_usable = key_open(users, &key, &secret);
        ask.request.access.action = ACCESS_KEY;
        ask.request.access.user = key.user;
        ask.request.access.key_id = key.id;
        ask.request.access.secret = buffer_slice(&secret);
    }
    if (is_usable && ask_wait(users->client, ask, &result))
        code = complain_result(result);
    quorate_result_free(result);
    secret_forget(&secret);
    return code;
}

// Keys sort before their users, so they are added in a second pass.
int backup_users_restore(struct backup_users *users)
{
    struct quorate_result *result = NULL;
    uint32_t count = users->saved.count;
    int code = 0;

    for (uint32_t i = 0; !code && i < 2 * count; i++) {
        const struct access_entry *entry = &users->saved.entries[i % count];

        if (access_is_key(entry) == (i >= count) && is_added(users, entry))
            code = entry_add(users, entry);
    }
    if (!code && users->saved.is_on && !users->target.is_on &&
        quorate_access_switch(users->client, true, &result))
        code = complain_result(result);
    quorate_result_free(result);
    return code;
}

int backup_users_seal(const struct backup_users *users, struct quorate_client *client)
{
    int code = 0;

    for (unsigned step = users->target.seals + 1; !code && step <= users->saved.seals; step++) {
        struct quorate_result *result;

        if (quorate_access_seal(client, (enum quorate_contexts)step, &result)) {
            code = complain_result(result);
            complain("restore: the data is restored, but causal contexts are not signed as they "
                     "were; fix the cause and run %s%s",
                     suggest_command("access seal"),
                     users->saved.seals == SEALS_ONLY ? ", then seal-only" : "");
        }
        quorate_result_free(result);
    }
    return code;
}

void backup_users_done(struct backup_users *users)
{
    keyring_done(&users->keyring);
    access_done(&users->saved);
    access_done(&users->target);
}
