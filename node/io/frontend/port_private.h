// SPDX-License-Identifier: Apache-2.0
// What the files that implement port.h share.
#ifndef NODE_IO_FRONTEND_PORT_PRIVATE_H
#define NODE_IO_FRONTEND_PORT_PRIVATE_H

#include "node/io/frontend/port.h"

// requests.c
void requester_init(struct port_conn *conn);
ticket_answer requests_on_answer;

// pacing.c
size_t pacing_take(struct port_conn *conn, struct slice bytes); // now, or in the connection's turn
void pacing_on_turn(struct loop_due *due);
void cooling_end(struct port_conn *conn);
void port_conn_resume(struct port_conn *conn); // also tells the protocol

// departed.c
int departures_open(struct port *port); // returns a libuv error
void departures_close(struct port *port);
void departures_watch(struct port_conn *conn);
void departures_on_login(struct port_conn *conn);
size_t departures_on_input(struct stream *stream, struct slice bytes);

// holds.c
bool holds_admit(struct port_conn *conn, struct slice keys); // or else sets `is_following`
void holds_forget(struct port_conn *conn);

// confirm.c
void confirm_on_login(struct port_conn *conn);                  // a password check has begun
bool confirm_admits(struct port_conn *conn, struct slice keys); // or else probes the client
// Records a write of a Redis key through another API.
void confirm_on_request(struct port_conn *conn, const struct request *request);
void confirm_on_sending(struct stream *stream);

#endif
