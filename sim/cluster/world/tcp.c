// SPDX-License-Identifier: Apache-2.0
// A sender notices a loss one round trip after its next packet, or else by a timeout. The time
// until the next packet is estimated from the time since the previous one. A lost retransmission
// always costs a timeout, which then doubles.
#include "sim/cluster/world/tcp.h"

#include "sim/common/number/number.h"

uint64_t tcp_arrival_us(struct tcp_stream *stream, struct tcp_packet packet, struct rng *rng)
{
    uint64_t round_trip_us = 2 * (packet.arrival_us - packet.sent_us);
    uint64_t gap_us = packet.sent_us - stream->sent_us;
    uint64_t wait_us = gap_us < TCP_TIMEOUT_US_MIN ? gap_us : TCP_TIMEOUT_US_MIN;

    stream->sent_us = packet.sent_us;
    while (packet.loss > 0 && number_unit(rng) < packet.loss) {
        packet.arrival_us += wait_us + round_trip_us;
        if (packet.arrival_us > stream->held_us)
            stream->held_us = packet.arrival_us;
        wait_us = wait_us < TCP_TIMEOUT_US_MIN ? TCP_TIMEOUT_US_MIN : 2 * wait_us;
        wait_us = wait_us < TCP_TIMEOUT_US_MAX ? wait_us : TCP_TIMEOUT_US_MAX;
    }
    return packet.arrival_us > stream->held_us ? packet.arrival_us : stream->held_us;
}
