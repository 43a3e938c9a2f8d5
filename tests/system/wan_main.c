// SPDX-License-Identifier: Apache-2.0
//
// A wide-area network for tests/lib/wan.sh and tests/e2e, for kernels with or without netem:
//
//     wan_main REGIONS MILLISECONDS
//
// Makes the tunnel devices wan1, wan2, ... and delivers each IPv4 packet for 10.78.R.x to wanR
// after the delay. From SIGUSR1 until SIGUSR2 it drops all packets.
//
// Each line of standard input changes one direction of a link. A rate or port of 0 means none:
//
//     FROM TO MILLISECONDS LOSS_PERCENT KILOBITS_PER_SECOND BLOCKED_PORT

#include "base/check.h"
#include "base/text.h"

#include <fcntl.h>
#include <linux/if.h>
#include <linux/if_tun.h>
#include <poll.h>
#include <signal.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/ioctl.h>
#include <time.h>
#include <unistd.h>

enum {
    TUNNELS_MAX = 8,
    PACKET_BYTES = 1500,
    QUEUE_PACKETS = 16384, // beyond these, packets are dropped, as by a router
    AT_REGION = 18,        // the third byte of the destination address
    AT_PORT = 22,          // of the destination, for TCP and UDP
    SECOND_NS = 1000000000
};

struct packet {
    struct packet *next;
    uint64_t due_ns;
    size_t size;
    uint8_t bytes[PACKET_BYTES];
};

static struct link {
    uint64_t delay_ms, loss_percent, kilobits, blocked_port;
    uint64_t idle_ns; // when it has sent its queued packets
    struct packet *first, *last;
} links[TUNNELS_MAX][TUNNELS_MAX];

static uint64_t queued;
static struct pollfd tunnels[TUNNELS_MAX + 1]; // and standard input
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

static void enqueue(struct link *link, struct packet packet)
{
    uint64_t now = now_ns(), port = packet.bytes[AT_PORT] * 256U + packet.bytes[AT_PORT + 1];
    struct packet *copy;

    if ((uint64_t)lrand48() % 100 < link->loss_percent || (port && port == link->blocked_port) ||
        link->idle_ns > now + SECOND_NS || queued == QUEUE_PACKETS)
        return;
    link->idle_ns = link->idle_ns > now ? link->idle_ns : now;
    link->idle_ns += link->kilobits ? packet.size * 8000000 / link->kilobits : 0;
    packet.due_ns = link->idle_ns + link->delay_ms * 1000000;
    copy = malloc(sizeof *copy);
    if (!copy)
        abort();
    *copy = packet;
    *(link->first ? &link->last->next : &link->first) = copy;
    link->last = copy;
    queued++;
}

static void receive(unsigned from)
{
    struct packet packet = {0};
    ssize_t size;

    while ((size = read(tunnels[from].fd, packet.bytes, sizeof packet.bytes)) > 0) {
        unsigned to = packet.bytes[AT_REGION] - 1U;

        packet.size = (size_t)size;
        if (size > AT_REGION && packet.bytes[0] >> 4 == 4 && to < tunnel_count)
            enqueue(&links[from][to], packet);
    }
}

// Returns how long to wait for the next packet.
static struct timespec deliver(void)
{
    uint64_t now = now_ns(), wait_ns = SECOND_NS - 1;

    for (unsigned i = 0; i < tunnel_count * tunnel_count; i++) {
        struct link *link = &links[i / tunnel_count][i % tunnel_count];
        struct packet *packet;

        for (; (packet = link->first) && packet->due_ns <= now; queued--) {
            if (!is_cut && write(tunnels[i % tunnel_count].fd, packet->bytes, packet->size) < 0)
                perror("wan_main: a packet is lost");
            link->first = packet->next;
            free(packet);
        }
        if (packet && packet->due_ns - now < wait_ns)
            wait_ns = packet->due_ns - now;
    }
    return (struct timespec){.tv_nsec = (long)wait_ns};
}

// Returns false at the end of the input.
static bool link_change(void)
{
    char line[128], *at = line;
    uint64_t from, to;

    if (!fgets(line, sizeof line, stdin))
        return false;
    from = strtoull(at, &at, 10) - 1;
    to = strtoull(at, &at, 10) - 1;
    check(from < tunnel_count && to < tunnel_count);
    links[from][to].delay_ms = strtoull(at, &at, 10);
    links[from][to].loss_percent = strtoull(at, &at, 10);
    links[from][to].kilobits = strtoull(at, &at, 10);
    links[from][to].blocked_port = strtoull(at, &at, 10);
    return true;
}

int main(int count, char **words)
{
    struct sigaction action = {.sa_handler = on_signal};
    uint64_t delay_ms;

    if (count != 3 || text_read_u64(words[1], 2, TUNNELS_MAX, &tunnel_count) ||
        text_read_u64(words[2], 0, 999, &delay_ms)) {
        (void)fputs("usage: wan_main REGIONS (2 to 8) MILLISECONDS (0 to 999)\n", stderr);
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
        for (unsigned to = 0; to < tunnel_count; to++)
            links[i][to].delay_ms = delay_ms;
    }
    (void)setvbuf(stdin, NULL, _IONBF, 0);
    tunnels[tunnel_count] = (struct pollfd){.fd = STDIN_FILENO, .events = POLLIN};
    for (;;) {
        struct timespec wait = deliver();

        (void)ppoll(tunnels, tunnel_count + 1, &wait, NULL);
        if (tunnels[tunnel_count].revents && !link_change())
            tunnels[tunnel_count].fd = -1;
        for (unsigned i = 0; i < tunnel_count; i++) {
            if (tunnels[i].revents & POLLERR) // its namespace was deleted
                return 1;
            if (tunnels[i].revents)
                receive(i);
        }
    }
}
