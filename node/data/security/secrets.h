// SPDX-License-Identifier: Apache-2.0
// The files in a directory of secrets. `quorate secrets` writes them, and the setting `secrets` of
// the node, the command line and quorate-members reads them.
#ifndef NODE_DATA_SECURITY_SECRETS_H
#define NODE_DATA_SECURITY_SECRETS_H

#define SECRETS_CA          "ca.crt"
#define SECRETS_CRL         "ca.crl"
#define SECRETS_NODE_CERT   "node.pem"
#define SECRETS_ADMIN_CERT  "admin.pem"
#define SECRETS_ADMIN_LOGIN "admin.login"
#define SECRETS_ADMIN_HASH  "admin.hash"
#define SECRETS_GOSSIP_KEY  "gossip.key"
#define SECRETS_CLUSTER_KEY "cluster.key"

#endif
