// Clients that send GET and SET to 127.0.0.1, and check every byte of the replies. loads.py runs
// it. redis-benchmark cannot mix reads with writes, or let only the writes be followed by WAIT.
//
//     load PORT MILLISECONDS REPLICAS CLIENTS:PIPELINE:PERCENT:PREFIX…
//
// A client of a group sends PIPELINE requests at once, and waits for their replies. PERCENT of the
// pipelines are writes. Unless REPLICAS is 0, a WAIT for so many replicas follows those. The keys
// are PREFIX:000000 to PREFIX:099999, and those that are read must have 100 times the letter v.
// When the time is over and no reply is missing, it prints the number of reads and writes, and
// the seconds that they took.

#include <arpa/inet.h>
#include <err.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/epoll.h>
#include <time.h>
#include <unistd.h>

enum { KEYS = 100000, KEY_DIGITS = 6, VALUE_BYTES = 100, PIPELINE_LIMIT = 64, EVENTS = 512 };
enum { TEXT_BYTES = PIPELINE_LIMIT * 200, TIMEOUT_MS = 30000 };

// The requests of one pipeline, and their replies.
struct exchange {
    char requests[TEXT_BYTES], replies[TEXT_BYTES];
    size_t request_bytes, reply_bytes;
    // The position of each key's digits in `requests`.
    size_t digits[PIPELINE_LIMIT];
};

struct group {
    int clients, pipeline, write_percent;
    char prefix[16];
    struct exchange reading, writing;
};

struct client {
    int socket;
    struct group *group;
    const struct exchange *pending;
    size_t received;
};

#define APPEND(text, count, ...) ((count) += (size_t)sprintf((text) + (count), __VA_ARGS__))

static void compose(struct group *group, int replicas) {
    char value[VALUE_BYTES + 1] = {0};
    memset(value, 'v', VALUE_BYTES);
    struct exchange *get = &group->reading, *set = &group->writing;
    size_t length = strlen(group->prefix) + 1 + KEY_DIGITS;
    for (int index = 0; index < group->pipeline; index++) {
        get->digits[index] = APPEND(
            get->requests, get->request_bytes, "*2\r\n$3\r\nGET\r\n$%zu\r\n%s:", length,
            group->prefix);
        APPEND(get->requests, get->request_bytes, "%0*d\r\n", KEY_DIGITS, 0);
        APPEND(get->replies, get->reply_bytes, "$%d\r\n%s\r\n", VALUE_BYTES, value);
        set->digits[index] = APPEND(
            set->requests, set->request_bytes, "*3\r\n$3\r\nSET\r\n$%zu\r\n%s:", length,
            group->prefix);
        APPEND(set->requests, set->request_bytes, "%0*d\r\n$%d\r\n%s\r\n", KEY_DIGITS, 0,
               VALUE_BYTES, value);
        APPEND(set->replies, set->reply_bytes, "+OK\r\n");
    }
    if (replicas == 0) return;
    APPEND(set->requests, set->request_bytes, "*3\r\n$4\r\nWAIT\r\n$1\r\n%d\r\n$1\r\n0\r\n",
           replicas);
    APPEND(set->replies, set->reply_bytes, ":%d\r\n", replicas);
}

static void send_next(struct client *client) {
    struct group *group = client->group;
    struct exchange *exchange =
        lrand48() % 100 < group->write_percent ? &group->writing : &group->reading;
    for (int index = 0; index < group->pipeline; index++) {
        long key = lrand48() % KEYS;
        for (int digit = KEY_DIGITS - 1; digit >= 0; digit--, key /= 10) {
            exchange->requests[exchange->digits[index] + digit] = (char)('0' + key % 10);
        }
    }
    client->pending = exchange;
    client->received = 0;
    ssize_t sent = send(client->socket, exchange->requests, exchange->request_bytes, MSG_NOSIGNAL);
    if (sent != (ssize_t)exchange->request_bytes) err(1, "send");
}

// Returns whether all replies of the pipeline have come.
static int receive(struct client *client) {
    char bytes[TEXT_BYTES];
    const struct exchange *exchange = client->pending;
    ssize_t count = recv(client->socket, bytes, exchange->reply_bytes - client->received, 0);
    if (count <= 0) errx(1, "the server has closed a connection");
    if (memcmp(bytes, exchange->replies + client->received, (size_t)count) != 0) {
        errx(1, "the server says: %.*s", (int)count, bytes);
    }
    client->received += (size_t)count;
    return client->received == exchange->reply_bytes;
}

static void start(struct client *client, struct group *group, int port, int poller) {
    struct sockaddr_in address = {
        .sin_family = AF_INET,
        .sin_port = htons((uint16_t)port),
        .sin_addr.s_addr = htonl(INADDR_LOOPBACK),
    };
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = client};
    int on = 1;
    client->group = group;
    client->socket = socket(AF_INET, SOCK_STREAM, 0);
    if (connect(client->socket, (struct sockaddr *)&address, sizeof address) != 0 ||
        setsockopt(client->socket, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on) != 0 ||
        epoll_ctl(poller, EPOLL_CTL_ADD, client->socket, &event) != 0) {
        err(1, "connect");
    }
}

static double milliseconds(void) {
    struct timespec now;
    clock_gettime(CLOCK_MONOTONIC, &now);
    return (double)now.tv_sec * 1e3 + (double)now.tv_nsec / 1e6;
}

int main(int count, char **arguments) {
    if (count < 5) errx(2, "usage: load PORT MILLISECONDS REPLICAS GROUP…");
    int port = atoi(arguments[1]), poller = epoll_create1(0), active = 0;
    static struct client clients[1000];
    for (int index = 4; index < count; index++) {
        struct group *group = calloc(1, sizeof *group);
        if (sscanf(arguments[index], "%d:%d:%d:%15s", &group->clients, &group->pipeline,
                   &group->write_percent, group->prefix) != 4 ||
            group->pipeline > PIPELINE_LIMIT ||
            (size_t)(active + group->clients) > sizeof clients / sizeof *clients) {
            errx(2, "%s is no valid group", arguments[index]);
        }
        compose(group, atoi(arguments[3]));
        for (int each = 0; each < group->clients; each++) {
            start(&clients[active++], group, port, poller);
        }
    }

    srand48(getpid());
    long answered = 0;
    double begin = milliseconds(), end = begin + atof(arguments[2]);
    for (int index = 0; index < active; index++) send_next(&clients[index]);
    while (active > 0) {
        struct epoll_event events[EVENTS];
        int ready = epoll_wait(poller, events, EVENTS, TIMEOUT_MS);
        if (ready <= 0) errx(1, "no reply has come for %d ms", TIMEOUT_MS);
        int is_over = milliseconds() >= end;
        for (int index = 0; index < ready; index++) {
            struct client *client = events[index].data.ptr;
            if (!receive(client)) continue;
            answered += client->group->pipeline;
            if (is_over) {
                active--;
            } else {
                send_next(client);
            }
        }
    }
    printf("%ld %f\n", answered, (milliseconds() - begin) / 1e3);
    return 0;
}
