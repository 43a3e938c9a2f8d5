// SPDX-License-Identifier: Apache-2.0
// quorate: the client program. One command per row; common options may also stand before the
// command.
#include "base/err.h"
#include "base/signals.h"
#include "base/streams.h"
#include "base/version.h"
#include "client/bench/options.h"
#include "client/cli/backup/cli_backup.h"
#include "client/cli/cli_command.h"
#include "client/cli/cli_run.h"
#include "client/cli/observe/cli_observe.h"
#include "client/cli/security/cli_cert.h"
#include "client/cli/security/cli_secrets.h"
#include "client/cli/security/cli_user.h"
#include "client/demo/demo.h"
#include "client/shell/shell.h"

#include <errno.h>
#include <limits.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

enum { EXIT_USAGE = 2 };

static const struct command commands[] = {
    {"get", "KEY...",
     "Read keys\vWith several keys, each result names its key: in a pipe as lines key<TAB>value.",
     OPTIONS_READ, 1, INT_MAX, command_get, NULL,
     .examples = "quorate get colour\n"
                 "quorate get colour -r all --explain   # ask every replica, and show how",
     .common = "r bucket explain"},
    {"put", "KEY VALUE", "Write a value; - is standard input, @FILE a file",
     OPTIONS_WRITE | OPTIONS_VALUE, 2, 2, command_put, NULL,
     .examples = "quorate put colour red -w all\n"
                 "quorate put owner ann --if-absent --ttl 1h   # a conditional write",
     .common = "w bucket context ttl if-absent if"},
    {"del", "KEY...",
     "Delete keys\v"
     "A failure for one key does not stop the others. With several keys, each result names its "
     "key: in a pipe as lines key<TAB>context.",
     OPTIONS_WRITE, 1, INT_MAX, command_del, NULL, .examples = "quorate del colour",
     .common = "w bucket context if"},
    {"expire", "KEY...",
     "Change the time to live of keys\vThe values are unchanged and are not sent again. Exit code "
     "1 if a key has no value, 6 if it has siblings.",
     OPTIONS_EXPIRE, 1, INT_MAX, command_expire, NULL,
     .examples = "quorate expire colour --ttl 10m", .common = "ttl bucket"},
    {"load", "FILE",
     "Import records from a file (- is standard input)\v"
     "The file contains key<TAB>value lines, JSON lines as dump writes them, or a CSV table whose "
     "columns --key and --value select. For a spreadsheet's TSV, give --separator tab; for a "
     "dump's, --format tsv. Loading a file again "
     "writes only what has changed. To undo a delete without reverting newer data, use "
     "--if-absent; try --dry-run first. --from-redis copies from a running Redis server, with the "
     "password in REDISCLI_AUTH. --table imports the directory of a DynamoDB export.",
     OPTIONS_LOAD, 0, 1, command_load, &load_table,
     .examples = "quorate load dump.jsonl\n"
                 "quorate load users.csv --key id --value email --bucket users",
     .common = "bucket key value if-absent dry-run"},
    {"dump", "",
     "Export all records to standard output\v"
     "The output is JSON lines, or key<TAB>value lines with --format tsv. Standard error reports "
     "anything that is omitted. Exit code 3 or 4 if records are missing.",
     OPTIONS_NAME, 0, 0, command_dump, &dump_table, .examples = "quorate dump >dump.jsonl"},
    {"backup list", "DIR",
     "List the restore points of a backup\vEach point has every write that was acknowledged before "
     "its \"complete to\" time, and none from after its own time.",
     OPTIONS_SHOW, 1, 1, command_backup_list, &backup_list_table,
     .examples = "quorate backup list backups"},
    {"backup verify", "DIR",
     "Check every file of a backup\vExit code 8 if a file is corrupt or missing, 1 if there is no "
     "restore point. Damage is recorded in DIR, so that the next backup starts a new base.",
     OPTIONS_SHOW, 1, 1, command_backup_verify, &backup_verify_table,
     .examples = "quorate backup verify backups"},
    {"backup prune", "DIR",
     "Remove old restore points\vA point is kept if any option selects it, including the default "
     "of --before. The newest point is always kept. Days, weeks and months are in UTC. A backup "
     "may run at the same time.",
     OPTIONS_SHOW, 1, 1, command_backup_prune, &backup_prune_table,
     .examples = "quorate backup prune backups --before 2d --keep-daily 7 --keep-weekly 4"},
    {"backup", "DIR",
     "Add a restore point to the backup in DIR\v"
     "The first run copies all data, bucket properties and users; later runs copy only changes. An "
     "interrupted run continues where it stopped. A new base is started when the chain of files is "
     "long or damaged. DIR may be s3://BUCKET/PREFIX, which requires rclone. Requires the backup "
     "permission. See also "
     "quorate backup list, quorate backup verify and quorate backup prune.",
     OPTIONS_SHOW, 1, 1, command_backup, &backup_table, .examples = "quorate backup backups",
     .common = "follow key-file"},
    {"restore", "DIR",
     "Restore a cluster, a bucket, a table or shards from a backup\v"
     "Without --bucket, --prefix, --to, --table or --shards, everything is restored into an empty "
     "cluster, including users. With them, missing keys are restored into a live cluster. No key "
     "is ever deleted. The files are verified before anything is written, and sorted in TMPDIR. "
     "Pause writers during a restore; it also undoes later deletes. --shards adds the missing "
     "entries of hashes, sets and sorted sets, and names the counters that have restarted.",
     OPTIONS_SHOW, 1, 1, command_restore, &restore_table,
     .examples = "quorate restore backups --bucket users --to old-users",
     .common = "at point bucket table shards to dry-run"},
    {"keys", "[PREFIX]",
     "List the keys of a bucket that begin with PREFIX\v"
     "Keys are listed in byte order, one per line. In a pipe, tabs, line breaks and backslashes "
     "are escaped as \\t, \\n, \\r and \\\\. --after continues after a key. Exit code 3 if too few "
     "nodes answer for a complete list.",
     OPTIONS_KEYS, 0, 1, command_keys, &keys_table, .examples = "quorate keys user: --limit 10"},
    {"watch", "[PREFIX]",
     "Follow the changes of keys that begin with PREFIX\v"
     "Prints the current state of each changed key as a JSON line, at least once. Rapid changes of "
     "a key merge into one event. With --cursor, a later run continues where this one stopped. "
     "Exit code 7 (GAP) if the cursor is too old to continue and --resync is not given.",
     OPTIONS_WATCH, 0, 1, command_watch, &watch_table,
     .examples = "quorate watch user: --from snapshot   # the existing keys, then changes",
     .common = "bucket from cursor once"},
    {"counter add", "KEY [AMOUNT]",
     "Add to a counter and print the new value\vAMOUNT defaults to 1 and may be negative. A key "
     "without a value starts at 0.",
     OPTIONS_FIELD_WRITE | OPTIONS_AMOUNT, 1, 2, command_counter_add, NULL,
     .examples = "quorate counter add visits 5"},
    {"counter get", "KEY...", "Read counters", OPTIONS_FIELDS, 1, INT_MAX, command_counter_get,
     NULL, .examples = "quorate counter get visits"},
    {"counter del", "KEY...", "Delete counters", OPTIONS_FIELD_WRITE, 1, INT_MAX,
     command_counter_del, NULL, .examples = "quorate counter del visits"},
    {"set add", "KEY MEMBER...", "Add members to a set\vPrints the number of new members.",
     OPTIONS_FIELD_WRITE, 2, INT_MAX, command_set_add, NULL,
     .examples = "quorate set add tags red blue"},
    {"set remove", "KEY MEMBER...",
     "Remove members from a set\vPrints the number of members removed.", OPTIONS_FIELD_WRITE, 2,
     INT_MAX, command_set_remove, NULL, .examples = "quorate set remove tags red"},
    {"set has", "KEY MEMBER", "Test whether a set contains a member\vExit code 1 if it does not.",
     OPTIONS_FIELDS, 2, 2, command_set_has, NULL, .examples = "quorate set has tags blue"},
    {"set members", "KEY", "List the members of a set, unordered", OPTIONS_FIELDS, 1, 1,
     command_set_members, NULL, .examples = "quorate set members tags"},
    {"hash put", "KEY FIELD VALUE",
     "Write a field of a hash\vPrints 1 if the field is new, otherwise 0.", OPTIONS_FIELD_WRITE, 3,
     3, command_hash_put, NULL, .examples = "quorate hash put user:1 name Ann"},
    {"hash get", "KEY [FIELD...]", "Read some or all fields of a hash", OPTIONS_FIELDS, 1, INT_MAX,
     command_hash_get, NULL, .examples = "quorate hash get user:1"},
    {"hash add", "KEY FIELD [AMOUNT]", "Add to a numeric field and print the new value",
     OPTIONS_FIELD_WRITE | OPTIONS_AMOUNT, 2, 3, command_hash_add, NULL,
     .examples = "quorate hash add user:1 logins"},
    {"hash remove", "KEY FIELD...",
     "Remove fields from a hash\vPrints the number of fields removed.", OPTIONS_FIELD_WRITE, 2,
     INT_MAX, command_hash_remove, NULL, .examples = "quorate hash remove user:1 name"},
    {"bucket set", "BUCKET",
     "Change the properties of a bucket\v"
     "With --default instead of BUCKET, change the cluster defaults, which apply to all buckets "
     "without their own properties. The first change to a bucket copies the defaults; later "
     "changes to the defaults do not affect it.",
     OPTIONS_BUCKET | OPTIONS_RULES, 0, 1, command_bucket_set, NULL,
     .examples = "quorate bucket set sessions --conflict lww --ttl 12h",
     .common = "conflict r w strict ttl default"},
    {"bucket show", "BUCKET", "Show the properties of a bucket", OPTIONS_SHOW | OPTIONS_RULES, 0, 1,
     command_bucket_show, NULL, .examples = "quorate bucket show sessions"},
    {"bucket list", "[PREFIX]",
     "List the buckets with their key counts and sizes\vEstimates are marked with ~.", OPTIONS_SHOW,
     0, 1, command_bucket_list, &bucket_list_table, .examples = "quorate bucket list"},
    {"bucket drop", "BUCKET",
     "Delete all keys of a bucket\v"
     "The bucket's properties remain, and so may keys that are written meanwhile. If the command "
     "is "
     "interrupted, repeat it to continue.",
     OPTIONS_SHOW, 1, 1, command_bucket_drop, &bucket_drop_table,
     .examples = "quorate bucket drop old-users --yes"},
    {"cluster init", "", "Form a cluster from the nodes in the gossip pool", OPTIONS_SHOW, 0, 0,
     command_cluster_init, &cluster_init_table, .examples = "quorate cluster init --nodes 3"},
    {"cluster status", "",
     "Show the members and their health\vExit code 3 if a member is unhealthy.", OPTIONS_SHOW, 0, 0,
     command_cluster_status, &cluster_status_table,
     .examples = "quorate cluster status -e 127.0.0.1:7400"},
    {"cluster can-stop", "[NODE...]",
     "Check whether nodes can stop safely\v"
     "Exit code 0 if every shard keeps a quorum of caught-up replicas without these nodes, and 3 "
     "with the reasons if not. Requires read permission for all buckets.",
     OPTIONS_SHOW, 0, INT32_MAX, command_cluster_can_stop, &cluster_can_stop_table,
     .examples = "quorate cluster can-stop n3 --wait 1m"},
    {"cluster accept-loss", "",
     "List the lost shards, or give up their data\v"
     "A shard is lost if no member has a complete replica of it. Without --confirm, nothing "
     "changes. With it, those shards work again, and keep only the "
     "writes that running nodes still have. Requires admin permission for all buckets.",
     OPTIONS_SHOW, 0, 0, command_cluster_accept_loss, &cluster_accept_loss_table,
     .examples = "quorate cluster accept-loss"},
    {"cluster finalize", "",
     "Confirm that an upgrade is complete\v"
     "The nodes enable the current storage format by themselves, so an upgrade does not need this "
     "command. It fails if a majority of the members is needed and cannot be reached.",
     OPTIONS_SHOW, 0, 0, command_cluster_finalize, NULL, .examples = "quorate cluster finalize"},
    {"cluster plan", "STEP",
     "Change the topology and rebalance\n\n"
     "Stage steps, review the plan, then commit the steps together. STEP is one of\n"
     "  join NAME...                  add nodes that were started with --join\n"
     "  leave NAME...                 move the nodes' replicas away and remove them\n"
     "  replace NAME BY               move a node's replicas to the node BY\n"
     "  remove NAME --dead            remove a node that is permanently lost\n"
     "  weight NAME NUMBER            set a node's share (100); 0 owns nothing\n"
     "  label NAME --zone Z --host H  set a node's zone, host or --region\n"
     "  copies NUMBER                 set the replication factor\n"
     "  copies eu=3,us=3,ap=1         set the replicas in each region, home first\n"
     "  balance                       move replicas to even out the measured load\n"
     "  move SHARD FROM TO            move one replica and pin it there\n"
     "  unpin SHARD|all               undo move and balance\n"
     "  partners NUMBER               limit the nodes that each shares shards with\n"
     "  align                         pair the processes of equal nodes by number\n"
     "  double                        double the number of shards\n"
     "  fold                          compact the clocks to shorten causal contexts\n"
     "  show                          show the staged steps and their effect\n"
     "  commit [--plan ID] [--wait]   apply the plan\n"
     "  commit --inline 'STEP;STEP'   apply these steps without staging them\n"
     "  abort                         discard the plan; if nothing is staged,\n"
     "                                cancel the unfinished moves",
     OPTIONS_PLAN, 0, INT32_MAX, command_cluster_plan, &cluster_plan_table,
     .examples = "quorate cluster plan join n4         # stage a step and preview it\n"
                 "quorate cluster plan commit --wait   # move the replicas",
     .common = "wait dry-run plan dead zone host region"},
    {"cluster export", "",
     "Print topology and load for quorate-sim forecast\v"
     "The output is JSON, and covers the last 10 to 20 seconds. Requires read permission for all "
     "buckets. Exit code 3 if a member does not answer.",
     OPTIONS_SHOW, 0, 0, command_cluster_export, NULL,
     .examples = "quorate cluster export >cluster.json"},
    {"verify", "",
     "Check that the replicas of each shard agree\v"
     "Queries every member. Exit code 3 if replicas differ, are incomplete, unreachable or too "
     "busy to compare; --wait gives each shard time to be equal once.",
     OPTIONS_SHOW, 0, 0, command_verify, &verify_table, .examples = "quorate verify --wait 1m"},
    {"compact", "",
     "Reclaim disk space on the given nodes\v"
     "Compacts the data file of each endpoint in turn, while the node keeps serving. If a node "
     "lacks the free space for a copy of its data, it is left "
     "unchanged: exit code 3.",
     OPTIONS_SHOW, 0, 0, command_compact, NULL, .examples = "quorate compact -e 127.0.0.1:7400"},
    {"ping", "", "Check that the endpoints respond", OPTIONS_SHOW, 0, 0, command_ping, NULL,
     .examples = "quorate ping -e 127.0.0.1:7400"},
    {"members", "",
     "Ask every node what it knows through gossip, and name any fault\v"
     "Runs quorate-members at the gossip address of an endpoint, and has its output and exit "
     "codes.",
     OPTIONS_MEMBERS, 0, 0, command_members, &members_table, .examples = "quorate members --all",
     .common = "watch all diff wait"},
    {"top", "",
     "Show the busiest keys, shards, buckets and clients\v"
     "Covers the last 10 to 20 seconds on all members, and says what would help. On a terminal it "
     "refreshes until interrupted. Requires read permission for all buckets. Exit code 3 if a "
     "member does not answer.",
     OPTIONS_SHOW, 0, 0, command_top, &top_table, .examples = "quorate top"},
    {"slow", "",
     "Show recent slow requests and where their time went\v"
     "Each node keeps its last 128 requests that took at least its slow-threshold. Times are in "
     "milliseconds. Requires read permission for all buckets, and admin for --reset. Exit code 3 "
     "if a member does not answer.",
     OPTIONS_SHOW, 0, 0, command_slow, &slow_table, .examples = "quorate slow --limit 5"},
    {"user", "WHAT [NAME [RIGHTS [BUCKET]]]",
     "Manage users and their permissions\v"
     "  list                         list all users\n"
     "  add NAME                     create a user without permissions\n"
     "  password NAME                change a password; users may change their own\n"
     "  remove NAME                  delete a user\n"
     "  grant NAME RIGHTS BUCKET     grant read, write or admin, or several\n"
     "                               with commas; --all instead of BUCKET\n"
     "  grant NAME backup --all      allow backups, but no writes\n"
     "  revoke NAME RIGHTS BUCKET    revoke a grant with exactly this scope\n"
     "  key NAME                     create an access key and bearer token, which\n"
     "                               are shown only once\n"
     "  keys                         list the IDs of all access keys\n"
     "  remove-key NAME ID           revoke an access key\n"
     "A new password is read from a prompt or from the first line of standard input. An admin of a "
     "bucket may also change its properties. An admin of --all may also manage users and members.",
     OPTIONS_USER, 1, 4, command_user, &user_table,
     .examples = "quorate user add ann\n"
                 "quorate user grant ann admin --all"},
    {"access", "WHAT",
     "Turn access control on or off\v"
     "WHAT is one of\n"
     "  on, off    Require authentication and enforce permissions, or stop.\n"
     "             Configure clients first: logins also work while access is off.\n"
     "  check      List unauthenticated ports, plaintext paths, missing keys and\n"
     "             weak password hashes; exit with 7 if there are any.\n"
     "  seal       Sign causal contexts so that clients cannot forge them. Unsigned\n"
     "             contexts are still accepted.\n"
     "  seal-only  Sign causal contexts and reject unsigned ones.\n"
     "  unseal     Stop signing causal contexts.",
     OPTIONS_USER, 1, 1, command_access, NULL,
     .examples = "quorate access on --user ann   # ann must be an admin of --all"},
    {"secrets", "DIR [NODE=HOST[,HOST...]]...",
     "Create the certificates, keys and admin of a secure cluster\v"
     "Name each node with the addresses and host names at which it is reached. "
     "Copy DIR/NODE to its node, for quorate-node --secrets. DIR/admin is for the --secrets of "
     "quorate and quorate-members. Keep DIR/ca off the nodes.\n"
     "Repeat the command to add a node or to renew its certificate. NODE alone keeps its hosts. "
     "The argument admin renews the admin's certificate. The CA, the keys and the password stay "
     "the same.",
     OPTIONS_CERT, 1, INT_MAX, command_secrets, &secrets_table,
     .examples = "quorate secrets secrets n1=10.0.0.1 n2=10.0.0.2 n3=10.0.0.3"},
    {"cert", "WHAT",
     "Create TLS certificates\v"
     "WHAT is one of\n"
     "  init                create a CA, once: ca.crt (public), ca.key (secret)\n"
     "  node NAME HOST...   issue a node certificate for these names and addresses\n"
     "  client NAME         issue a client certificate for a person or a program\n"
     "  revoke FILE         add the certificate in FILE to ca.crl, for tls-crl\n"
     "node and client write NAME.pem, which holds the certificate and its private key. Repeat the "
     "command to renew a certificate.",
     OPTIONS_CERT, 1, INT_MAX, command_cert, &cert_table,
     .examples = "quorate cert init\n"
                 "quorate cert node n1 10.0.0.1"},
    {"shell", "",
     "Run commands at a prompt\v"
     "The shell asks for a password once, completes with Tab, and remembers causal contexts for "
     "--context last. \\set chooses the quorums, bucket or node for what follows: see \\help. "
     "Input from a pipe runs as a script, which stops at the first error.",
     OPTIONS_SHELL, 0, 0, command_shell, NULL, .examples = "quorate shell -e 127.0.0.1:7400"},
    {"bench", "WORKLOAD",
     "Measure throughput and latency\v"
     "WORKLOAD is a YCSB workload (a, b, c, d or f), read, write, or mixed=PERCENT of reads. "
     "Latencies are in microseconds; with --rate they are measured from each request's scheduled "
     "start.",
     OPTIONS_BENCH, 0, 1, command_bench, &bench_table,
     .examples = "quorate bench b --load --keys 10000 --duration 3   # YCSB B: 95% reads",
     .common = "load keys value-size duration rate connections r w"},
    {"demo", "",
     "Start a local cluster to experiment with\v"
     "The prompt accepts quorate commands, and commands that kill nodes and partition the network: "
     "\\help lists them. Input from a pipe runs as a script, which stops at the first error.",
     OPTIONS_DEMO, 0, 0, command_demo, &demo_table, .examples = "quorate demo --nodes 3"},
    {0},
};

enum { COMMANDS = sizeof commands / sizeof commands[0] - 1 };

// Commands of two words, by the first: what they are about.
static const struct group {
    const char *name, *text, *example;
} groups[] = {{"counter", "replicated counters", "add visits"},
              {"set", "replicated sets", "add tags red blue"},
              {"hash", "replicated hashes", "put user:1 name Ann"},
              {"bucket", "properties and contents", "list"},
              {"cluster", "", "status"},
              {0}};

// What stands behind the group's name; NULL: it is none of the group.
static const char *word_of(const struct command *command, const struct group *group)
{
    size_t size = strlen(group->name);

    return strncmp(command->name, group->name, size) == 0 && command->name[size] == ' '
               ? command->name + size + 1
               : NULL;
}

static void group_line(const struct group *group, FILE *to)
{
    const char *before = "";

    // A group without a text has many commands, which begin in the column of the arguments.
    (void)fprintf(to, "  %-*s", *group->text ? 26 : 15, group->name);
    for (int i = 0; i < COMMANDS; i++) {
        const char *word = word_of(&commands[i], group);

        if (word)
            (void)fprintf(to, "%s%s", before, word);
        before = word ? ", " : before;
    }
    (void)fprintf(to, "%s%s\n", *group->text ? ": " : "", group->text);
}

static void command_line(const struct command *command, FILE *to)
{
    int size = (int)strcspn(command->text, "\v\n");

    (void)fprintf(to, "  %-15s%-11s%.*s\n", command->name, command->arguments, size, command->text);
}

// Commands that share a line, so that all fit a screen: by their first words.
static const struct family {
    const char *names[3], *text;
} families[] = {
    {{"del", "expire"}, "Delete keys; change their time to live"},
    {{"load", "dump"}, "Import records from a file; export all records"},
    {{"backup", "restore"}, "Incremental backups and point-in-time restore"},
    {{"keys", "watch"}, "List the keys of a bucket; follow their changes"},
    {{"counter", "set", "hash"}, "Replicated counters, sets and hashes"},
    {{"verify", "compact", "ping"}, "Compare replicas; reclaim disk space; test endpoints"},
    {{"members", "top", "slow"}, "Find network faults, hot keys and slow requests"},
    {{"user", "access"}, "Users and permissions"},
    {{"secrets", "cert"}, "Create the keys and certificates of a cluster"},
    {{"shell", "bench", "demo"}, "Open a prompt; measure speed; try a local cluster"}};
enum { FAMILIES = sizeof families / sizeof *families, FAMILY = 3 };

static const struct family *family_of(const struct command *command)
{
    size_t size = strcspn(command->name, " ");

    for (int i = 0; i < FAMILIES * FAMILY; i++) {
        const char *name = families[i / FAMILY].names[i % FAMILY];

        if (name && strlen(name) == size && strncmp(name, command->name, size) == 0)
            return &families[i / FAMILY];
    }
    return NULL;
}

static void family_line(const struct family *family, FILE *to)
{
    int width = 0;

    for (int i = 0; i < FAMILY && family->names[i]; i++)
        width += fprintf(to, "%s%s", i ? ", " : "  ", family->names[i]);
    (void)fprintf(to, "%*s%s\n", 28 - width, "", family->text);
}

static void usage(FILE *to)
{
    (void)fprintf(to, "Usage: quorate COMMAND [OPTION...] [ARGUMENT...]\n"
                      "Examples:\n"
                      "  quorate demo              # try the commands on a temporary cluster\n"
                      "  quorate put greeting hello && quorate get greeting\n"
                      "Commands:\n");
    for (int i = 0; i < COMMANDS; i++) {
        const struct family *family = family_of(&commands[i]);

        if (family && (i == 0 || family_of(&commands[i - 1]) != family))
            family_line(family, to);
        if (family)
            continue;
        if (!strchr(commands[i].name, ' '))
            command_line(&commands[i], to);
        for (const struct group *group = groups; group->name; group++) {
            if (word_of(&commands[i], group) && (i == 0 || !word_of(&commands[i - 1], group)))
                group_line(group, to);
        }
    }
    (void)fprintf(
        to, "\n"
            "quorate COMMAND --help lists the options. Choose nodes with -e HOST:PORT\n"
            "(repeatable) or QUORATE_ENDPOINTS=HOST:PORT,...; the default is 127.0.0.1:7400.\n"
            "Exit codes: 0 done, 1 not found, 2 usage, 3 no quorum or overloaded, 4 timeout\n"
            "(outcome unknown), 5 cannot connect, 6 siblings, 7 precondition/denied, 8 other.\n");
}

// False: there is no such group.
static bool group_usage(const char *name, FILE *to)
{
    const struct group *group = groups;

    while (group->name && strcmp(group->name, name) != 0)
        group++;
    if (!group->name)
        return false;
    (void)fprintf(to, "Usage: quorate %s COMMAND [OPTION...] [ARGUMENT...]\n\n", name);
    (void)fprintf(to, "Examples:\n  quorate %s %s\n\nCommands:\n", name, group->example);
    for (int i = 0; i < COMMANDS; i++) {
        const char *word = word_of(&commands[i], group);
        char head[64];

        if (!word)
            continue;
        (void)snprintf(head, sizeof head, "%-9s%s", word, commands[i].arguments);
        (void)fprintf(to, "  %-28s%.*s\n", head, (int)strcspn(commands[i].text, "\v\n"),
                      commands[i].text);
    }
    return true;
}

// Appends the commands that a user of another store, or one who omits the group, may mean.
static void suggestions_add(const char *word, struct buffer *out)
{
    static const char *const others[][2] = {{"member", "members"},
                                            {"nodes", "cluster status"},
                                            {"health", "cluster status"},
                                            {"info", "cluster status"},
                                            {"delete", "del"},
                                            {"rm", "del"},
                                            {"remove", "del"},
                                            {"ls", "keys"},
                                            {"list", "keys"},
                                            {"scan", "keys"},
                                            {"buckets", "bucket list"},
                                            {"incr", "counter add"},
                                            {"import", "load"},
                                            {"export", "dump"},
                                            {"users", "user list"},
                                            {"version", "--version"}};

    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        if (strcmp(word, others[i][0]) == 0)
            buffer_add_format(out, "quorate %s", others[i][1]);
    }
    for (int i = 0; i < COMMANDS; i++) {
        const char *space = strchr(commands[i].name, ' ');

        if (space && strcmp(space + 1, word) == 0)
            buffer_add_format(out, "%squorate %s", out->size ? " or " : "", commands[i].name);
    }
}

// A byte order mark or a no-break space would make the word look like a command.
static const char *visible(const char *word, struct buffer *out)
{
    for (; *word; word++)
        buffer_add_format(out, *word >= ' ' && *word <= '~' ? "%c" : "\\x%02x", (uint8_t)*word);
    buffer_add_u8(out, 0);
    return (const char *)out->data;
}

static _Noreturn void command_unknown(int argc, char **argv)
{
    bool wants_help = argc == 2 && !strcmp(argv[1], "--help");
    struct buffer meant = {0};

    if (argc > 0)
        suggestions_add(argv[0], &meant);
    if (argc == 0)
        usage(stderr);
    else if (group_usage(argv[0], wants_help ? stdout : stderr))
        exit(wants_help ? 0 : EXIT_USAGE);
    else if (meant.size)
        complain("unknown command %s; did you mean %.*s?", argv[0], (int)meant.size,
                 (const char *)meant.data);
    else
        complain("unknown command %s; quorate --help lists the commands", visible(argv[0], &meant));
    buffer_done(&meant);
    exit(EXIT_USAGE);
}

// How many words before the command are options that every command has, with their values.
static int options_leading(int argc, char **argv)
{
    static const char *const valued[] = {"-e",        "--endpoint",      "-f",         "--format",
                                         "--timeout", "--tls-ca",        "--tls-cert", "--tls-key",
                                         "--user",    "--password-file", "--secrets",  NULL};
    int at = 0;

    while (at < argc && argv[at][0] == '-' && argv[at][1]) {
        bool takes_value = false;

        for (int i = 0; valued[i]; i++)
            takes_value |= strcmp(argv[at], valued[i]) == 0;
        at += takes_value ? 2 : 1;
    }
    return at < argc ? at : argc;
}

// Moves the command's words before the options that lead: what stays is what the command reads.
static void options_behind(char **argv, int leading, int words)
{
    char *moved[2];

    for (int i = 0; i < words; i++)
        moved[i] = argv[leading + i];
    (void)memmove(argv + words, argv, (size_t)leading * sizeof *argv);
    (void)memcpy(argv, moved, (size_t)words * sizeof *argv);
}

// Help and version go through stdio, also from argp, which then ends the program.
static void stdio_end(void)
{
    if (fflush(stdout) == 0 || errno == EPIPE)
        return;
    complain("cannot write to standard output: %s", strerror(errno));
    _exit(err_exit(ERR_IO));
}

int main(int argc, char **argv)
{
    struct cli cli = {.commands = commands};
    const struct command *command;
    int leading, words;

    streams_hold();
    signals_init();
    (void)signal(SIGPIPE, SIG_IGN);
    (void)atexit(stdio_end);
    if (argc > 2 && !strcmp(argv[1], "help") && argv[2][0] != '-') {
        static char help[] = "--help";

        (void)memmove(argv + 1, argv + 2, (size_t)(argc - 2) * sizeof *argv);
        argv[argc - 1] = help;
    }
    if (argc > 1 && (!strcmp(argv[1], "--help") || !strcmp(argv[1], "help"))) {
        usage(stdout);
        return 0;
    }
    if (argc > 1 && !strcmp(argv[1], "--version")) {
        printf("quorate %s\n", version_text());
        return 0;
    }
    leading = options_leading(argc - 1, argv + 1);
    command = cli_command_find(commands, argc - 1 - leading, argv + 1 + leading, &words);
    if (!command)
        command_unknown(argc - 1 - leading, argv + 1 + leading);
    options_behind(argv + 1, leading, words);
    output_init(&cli.output);
    cli.session = session_inherit();
    return cli_run(&cli, command, argc - words, argv + words);
}
