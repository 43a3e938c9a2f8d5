/* SPDX-License-Identifier: Apache-2.0 */
/*
 * TLS in libquorate. Include this header after quorate.h.
 *
 *     struct quorate_client *client;
 *     const char *why;
 *
 *     if (quorate_open("10.0.0.1:7400", NULL, &client) == 0 &&
 *         quorate_use_tls(client, "ca.crt", "ada.pem", NULL, &why) != 0)
 *         puts(why);
 *
 * The client then connects only to nodes whose certificate is signed by that CA and matches the
 * host name or address used to reach them. `quorate cert` creates the files.
 */
#ifndef QUORATE_TLS_H
#define QUORATE_TLS_H

#ifndef QUORATE_H
#error "include quorate.h before quorate_tls.h"
#endif

#ifdef __cplusplus
extern "C" {
#endif

/* Enables TLS on a blocking or attached client. Call it before the first request. The files are in
   PEM format and are read immediately. `ca` holds the trusted certificates (NULL: the system's
   trust store), `certificate` the client's certificate (NULL: none), and `key` its private key
   (NULL: the key is in the certificate file). On QUORATE_INVALID the client is unchanged, and *why
   is set to a message that is valid for the client's lifetime. `why` may be NULL.
   New connections use the files' current contents, or the previous ones if those are invalid. */
int quorate_use_tls(struct quorate_client *client, const char *ca, const char *certificate,
                    const char *key, const char **why);

/* Like quorate_use_tls, with a directory from `quorate secrets`, such as "secrets/admin". The
   client trusts its ca.crt, and presents its admin.pem if there is one. */
int quorate_use_secrets(struct quorate_client *client, const char *directory, const char **why);

#ifdef __cplusplus
}
#endif

#endif
