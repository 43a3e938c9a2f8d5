// SPDX-License-Identifier: Apache-2.0
//
// A wide-area network for tests/lib/wan.sh, for kernels with or without netem:
//
//     wan_main REGIONS MILLISECONDS
//
// Makes the tunnel devices wan1, wan2, ... and delivers each IPv4 packet for 10.78.R.x to wanR
// after the delay. From SIGUSR1 until SIGUSR2 it drops all packets.

#include "base/text.h"

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum {
    TUNNELS_MAX = 7,
    PACKET_BYTES = 1500,
    QUEUE_PACKETS = 16384, // beyond these, packets are dropped, as by a router
    AT_REGION = 18,        // the third byte of the destination address
    SECOND_NS = 1000000000
};

static struct packet {
    uint64_t due_ns;
    size_t size;
    uint8_t bytes[PACKET_BYTES];
} queue[QUEUE_PACKETS];

static uint64_t received, delivered;
static struct pollfd tunnels[TUNNELS_MAX];
static uint64_t tunnel_count;
static volatile sig_atomic_t is_cut;

static void on_signal(int number)
{
    is_cut = number == SIGUSR1;
}

static uint64_t now_ns(void)
{
    struct timespec now;

    (void)clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * SECOND_NS + (uint64_t)now.tv_nsec;
}

static int tunnel_open(unsigned region)
{
    struct ifreq request = {.ifr_flags = IFF_TUN | IFF_NO_PI};
    int file = open("/dev/net/tun", O_RDWR | O_NONBLOCK);

    (void)snprintf(request.ifr_name, sizeof request.ifr_name, "wan%u", region);
    return file < 0 || ioctl(file, TUNSETIFF, &request) ? -1 : file;
}

static void receive(int file, uint64_t delay_ns)
{
    struct packet packet;
    ssize_t size;

    while ((size = read(file, packet.bytes, sizeof packet.bytes)) > 0) {
        if (size <= AT_REGION || packet.bytes[0] >> 4 != 4 || packet.bytes[AT_REGION] < 1 ||
            packet.bytes[AT_REGION] > tunnel_count || received - delivered == QUEUE_PACKETS)
            continue;
        packet.size = (size_t)size;
        packet.due_ns = now_ns() + delay_ns;
        queue[received++ % QUEUE_PACKETS] = packet;
    }
}

// Returns how long to wait for the next packet.
static struct timespec deliver(void)
{
    for (; delivered < received; delivered++) {
        const struct packet *packet = &queue[delivered % QUEUE_PACKETS];
        uint64_t now = now_ns();

        if (packet->due_ns > now)
            return (struct timespec){.tv_nsec = (long)(packet->due_ns - now)};
        if (!is_cut &&
            write(tunnels[packet->bytes[AT_REGION] - 1].fd, packet->bytes, packet->size) < 0)
            perror("wan_main: a packet is lost");
    }
    return (struct timespec){.tv_sec = 1};
}

int main(int count, char **words)
{
    struct sigaction action = {.sa_handler = on_signal};
    uint64_t delay_ms;

    if (count != 3 || text_read_u64(words[1], 2, TUNNELS_MAX, &tunnel_count) ||
        text_read_u64(words[2], 0, 999, &delay_ms)) {
        (void)fputs("usage: wan_main REGIONS (2 to 7) MILLISECONDS (0 to 999)\n", stderr);
        return 2;
    }
    (void)sigaction(SIGUSR1, &action, NULL);
    (void)sigaction(SIGUSR2, &action, NULL);
    for (unsigned i = 0; i < tunnel_count; i++) {
        tunnels[i] = (struct pollfd){.fd = tunnel_open(i + 1), .events = POLLIN};
        if (tunnels[i].fd < 0) {
            perror("wan_main: /dev/net/tun");
            return 1;
        }
    }
    for (;;) {
        struct timespec wait = deliver();

        (void)ppoll(tunnels, tunnel_count, &wait, NULL);
        for (unsigned i = 0; i < tunnel_count; i++) {
            if (tunnels[i].revents & POLLERR) // its namespace was deleted
                return 1;
            receive(tunnels[i].fd, delay_ms * 1000000);
        }
    }
}
