// SPDX-License-Identifier: Apache-2.0
#include "node/data/security/exposure.h"

// A node that gets such a setting in one restart is cut off from the other nodes or its clients.
#define GRADUALLY " (on a running cluster, follow the three restarts in docs/guide/secure.md)"

static const char authenticate[] = "use the command access on, or set client-cert = yes";
static const char encrypt[] = "set tls = required" GRADUALLY;

const struct exposure_text exposure_texts[EXPOSURE_COUNT] = {
    [EXPOSURE_REPORTED] = {"old_release", "the node runs a release that cannot be checked",
                           "upgrade it"},
    [EXPOSURE_ACCESS_OFF] = {"access_off", "access is off, so every client has every permission",
                             "use the command access on"},
    [EXPOSURE_CLIENT_OPEN] = {"client_port_open", "the client port requires no authentication",
                              authenticate},
    [EXPOSURE_HTTP_OPEN] = {"http_port_open", "the HTTP port requires no authentication",
                            authenticate},
    [EXPOSURE_REDIS_OPEN] = {"redis_port_open", "the Redis port requires no authentication",
                             authenticate},
    [EXPOSURE_PEER_OPEN] = {"peer_port_open",
                            "the peer port requires no authentication, so any process that "
                            "reaches it can pose as a member and bypass access control",
                            "set cluster-key and peer-proof = yes, or tls = required" GRADUALLY},
    [EXPOSURE_GOSSIP_OPEN] = {"gossip_port_open",
                              "the gossip port accepts unencrypted messages, so members and "
                              "failures can be forged",
                              "set gossip-key, and leave gossip-verify at both" GRADUALLY},
    [EXPOSURE_CLIENT_PLAIN] = {"client_plaintext", "the client port accepts passwords in plaintext",
                               encrypt},
    [EXPOSURE_HTTP_PLAIN] = {"http_plaintext",
                             "the HTTP port accepts passwords and tokens in plaintext", encrypt},
    [EXPOSURE_REDIS_PLAIN] = {"redis_plaintext", "the Redis port accepts passwords in plaintext",
                              encrypt},
    [EXPOSURE_PEER_PLAIN] = {"peer_plaintext",
                             "the peer port carries data and password hashes in plaintext",
                             encrypt},
    [EXPOSURE_NO_CLUSTER_KEY] = {"no_cluster_key",
                                 "there is no cluster key to encrypt API secrets and sign causal "
                                 "contexts with",
                                 "set cluster-key, then peer-proof = yes" GRADUALLY},
    [EXPOSURE_SECRETS_PLAIN] = {"api_secrets_plaintext", "API secrets are stored unencrypted",
                                "set cluster-key, then peer-proof = yes" GRADUALLY},
    [EXPOSURE_CERTIFICATE_REFUSED] = {"certificate_unusable",
                                      "other nodes will refuse the node's certificate",
                                      "see its log for the reason, and replace the certificate"},
    [EXPOSURE_CERTIFICATE_USAGE] = {"certificate_without_eku",
                                    "the node's certificate has no extended key usage, so nodes "
                                    "cannot be told from clients",
                                    "set tls-require-eku = no on all nodes, reissue their "
                                    "certificates with serverAuth and clientAuth, then remove that "
                                    "setting"},
    [EXPOSURE_PEER_USAGE] = {"peer_without_eku",
                             "a client certificate with no extended key usage can act as a node's",
                             "once every node's certificate has that usage, restart the node "
                             "without tls-require-eku = no"},
    [EXPOSURE_PASSWORD_STORED] = {"password_on_node",
                                  "a password that is stored on the node still works, so its disk "
                                  "gives access to all data",
                                  "change the password of the user in admin.login or the file of "
                                  "bootstrap-admin, as with quorate user password admin; delete "
                                  "the file of --admin"},
};
