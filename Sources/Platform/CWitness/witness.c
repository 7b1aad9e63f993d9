#define _GNU_SOURCE
#include "witness.h"

#include <endian.h>
#include <errno.h>
#include <fcntl.h>
#include <isa-l/crc.h>
#include <netinet/in.h>
#include <poll.h>
#include <signal.h>
#include <sodium.h>
#include <spawn.h>
#include <stdatomic.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <time.h>
#include <unistd.h>

static char name[] = "ember-witness";

enum { SEAL_BYTES = EMBER_WITNESS_HEADER + crypto_aead_xchacha20poly1305_ietf_ABYTES };

/// The descriptors that a replacement gets.
enum { MEMORY_DESCRIPTOR = 0, PARENT_DESCRIPTOR = 1, POCKET_DESCRIPTOR = 2 };

struct notice {
    size_t byte_count;
    size_t receiver_count;
    ptrdiff_t checksum_position;
    bool is_sealed;
    uint8_t header[EMBER_WITNESS_HEADER];
    uint8_t key[EMBER_WITNESS_KEY];
    uint8_t message[EMBER_WITNESS_MESSAGE];
    struct sockaddr_storage receivers[EMBER_WITNESS_RECEIVERS];
};

/// Shared by the two processes.
struct ember_witness {
    pid_t process;
    /// Descriptors in the node: of this memory, and of the node's own process.
    int memory;
    int parent;
    /// The ends of a socket pair. Its one datagram carries the sockets that the witness holds: a
    /// descriptor in flight stays open for as long as somebody has the receiving end.
    int pocket;
    int pocket_sender;
    bool is_pocket_filled;
    _Atomic uint64_t offset;
    /// Of the notices, the one that is complete; -1 before the first.
    atomic_int current;
    /// While one is written, the other one stays as it is.
    struct notice notices[2];
};

static socklen_t size_of(const struct sockaddr_storage *address) {
    return address->ss_family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
}

/// The layout is that of GossipDatagram.swift.
static void write_offset(struct notice *notice, uint64_t offset) {
    offset = htole64(offset);
    uint8_t *end = notice->message + notice->byte_count;
    memcpy(end - sizeof(offset), &offset, sizeof(offset));
    uint8_t *place = notice->message + notice->checksum_position;
    uint8_t *rest = place + sizeof(uint32_t);
    uint32_t checksum = crc32_iscsi(notice->message, (int)notice->checksum_position, ~0U);
    checksum = htole32(~crc32_iscsi(rest, (int)(end - rest), checksum));
    memcpy(place, &checksum, sizeof(checksum));
}

/// The layout is that of SealedDatagram.swift.
static void seal(struct notice *notice) {
    uint8_t plain[EMBER_WITNESS_MESSAGE];
    memcpy(plain, notice->message, notice->byte_count);
    memcpy(notice->message, notice->header, EMBER_WITNESS_HEADER);
    const uint8_t *nonce =
        notice->header + EMBER_WITNESS_HEADER - crypto_aead_xchacha20poly1305_ietf_NPUBBYTES;
    crypto_aead_xchacha20poly1305_ietf_encrypt(
        notice->message + EMBER_WITNESS_HEADER, NULL, plain, notice->byte_count, notice->header,
        EMBER_WITNESS_HEADER, NULL, nonce, notice->key);
    notice->byte_count += SEAL_BYTES;
}

/// Datagrams may be lost, so each receiver gets several.
static void send_notice(const struct notice *notice) {
    static const long pauses[] = {0, 20, 80, 300, 600};
    int sockets[2] = {
        socket(AF_INET, SOCK_DGRAM | SOCK_NONBLOCK, 0),
        socket(AF_INET6, SOCK_DGRAM | SOCK_NONBLOCK, 0),
    };
    for (size_t round = 0; round < sizeof(pauses) / sizeof(*pauses); round++) {
        struct timespec pause = {.tv_nsec = pauses[round] * 1000000};
        nanosleep(&pause, NULL);
        for (size_t index = 0; index < notice->receiver_count; index++) {
            const struct sockaddr_storage *receiver = &notice->receivers[index];
            sendto(
                sockets[receiver->ss_family == AF_INET6], notice->message, notice->byte_count, 0,
                (const struct sockaddr *)receiver, size_of(receiver));
        }
    }
}

/// `ps` and `pkill` shall not take the witness for the node.
static void take_name(int argument_count, char **arguments) {
    prctl(PR_SET_NAME, name);
    if (argument_count < 1) return;
    char *last = arguments[argument_count - 1];
    size_t room = (size_t)(last + strlen(last) - arguments[0]);
    memset(arguments[0], 0, room);
    strncpy(arguments[0], name, room);
}

/// A signal to the process group is meant for the node. The witness ends with it.
static void ignore_signals(void) {
    static const int signals[] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT, SIGPIPE, SIGUSR1, SIGUSR2};
    for (size_t index = 0; index < sizeof(signals) / sizeof(*signals); index++) {
        signal(signals[index], SIG_IGN);
    }
}

static void close_all_but(int first, int second) {
    int low = first < second ? first : second;
    int high = first < second ? second : first;
    if (low > 0) syscall(SYS_close_range, 0, low - 1, 0);
    if (high > low + 1) syscall(SYS_close_range, low + 1, high - 1, 0);
    syscall(SYS_close_range, high + 1, ~0U, 0);
}

/// A datagram of the pocket.
struct parcel {
    struct msghdr header;
    union {
        struct cmsghdr head;
        char bytes[CMSG_SPACE(EMBER_WITNESS_SOCKETS * sizeof(int))];
    } control;
};

/// Each peer gets what the kernel has left to send, and then the end of the stream.
static void finish_sockets(int pocket) {
    // There are two datagrams if the node has died while it replaced one.
    for (int round = 0; round < 2; round++) {
        struct parcel parcel = {0};
        parcel.header.msg_control = &parcel.control;
        parcel.header.msg_controllen = sizeof(parcel.control);
        if (recvmsg(pocket, &parcel.header, MSG_DONTWAIT) < 0) return;
        if (parcel.header.msg_controllen < CMSG_LEN(0)) continue;
        int sockets[EMBER_WITNESS_SOCKETS];
        size_t byte_count = parcel.control.head.cmsg_len - CMSG_LEN(0);
        memcpy(sockets, CMSG_DATA(&parcel.control.head), byte_count);
        for (size_t index = 0; index < byte_count / sizeof(int); index++) {
            shutdown(sockets[index], SHUT_WR);
        }
    }
}

/// A process descriptor is readable when all threads of the process have ended.
static _Noreturn void watch(struct ember_witness *witness, int parent, int pocket) {
    close_all_but(parent, pocket);
    ignore_signals();
    struct pollfd event = {.fd = parent, .events = POLLIN};
    while (poll(&event, 1, -1) < 0 && errno == EINTR) {}
    int current = atomic_load(&witness->current);
    if (!(event.revents & POLLIN) || current < 0) _exit(0);
    finish_sockets(pocket);
    struct notice *notice = &witness->notices[current];
    if (notice->checksum_position >= 0) write_offset(notice, atomic_load(&witness->offset));
    if (notice->is_sealed) seal(notice);
    send_notice(notice);
    _exit(0);
}

/// A node may start without its standard streams. Its log must not end up in these descriptors.
static int move_up(int descriptor) {
    int moved = fcntl(descriptor, F_DUPFD_CLOEXEC, STDERR_FILENO + 1);
    close(descriptor);
    return moved;
}

static struct ember_witness *map(int memory) {
    void *start =
        mmap(NULL, sizeof(struct ember_witness), PROT_READ | PROT_WRITE, MAP_SHARED, memory, 0);
    return start == MAP_FAILED ? NULL : start;
}

struct ember_witness *ember_witness_start(int argument_count, char **arguments) {
    int memory = move_up(memfd_create(name, 0));
    int parent = move_up((int)syscall(SYS_pidfd_open, getpid(), 0));
    int pair[2] = {-1, -1};
    socketpair(AF_UNIX, SOCK_DGRAM | SOCK_NONBLOCK, 0, pair);
    int pocket = move_up(pair[0]);
    int pocket_sender = move_up(pair[1]);
    bool is_open = parent >= 0 && pocket >= 0 && pocket_sender >= 0
        && ftruncate(memory, sizeof(struct ember_witness)) == 0;
    struct ember_witness *witness = is_open ? map(memory) : NULL;
    if (witness == NULL) {
        close(memory);
        close(parent);
        close(pocket);
        close(pocket_sender);
        return NULL;
    }
    witness->memory = memory;
    witness->parent = parent;
    witness->pocket = pocket;
    witness->pocket_sender = pocket_sender;
    atomic_store(&witness->current, -1);
    pid_t process = fork();
    if (process == 0) {
        take_name(argument_count, arguments);
        watch(witness, parent, pocket);
    }
    if (process > 0) witness->process = process;
    return witness;
}

void ember_witness_set_notice(
    struct ember_witness *witness, const void *message, size_t byte_count,
    ptrdiff_t checksum_position, const uint8_t *header, const uint8_t *key,
    const struct sockaddr_storage *receivers, size_t receiver_count
) {
    if (byte_count + SEAL_BYTES > EMBER_WITNESS_MESSAGE) return;
    if (receiver_count > EMBER_WITNESS_RECEIVERS) receiver_count = EMBER_WITNESS_RECEIVERS;
    int next = atomic_load(&witness->current) == 0 ? 1 : 0;
    struct notice *notice = &witness->notices[next];
    notice->byte_count = byte_count;
    notice->receiver_count = receiver_count;
    notice->checksum_position = checksum_position;
    notice->is_sealed = key != NULL;
    if (notice->is_sealed) {
        memcpy(notice->header, header, EMBER_WITNESS_HEADER);
        memcpy(notice->key, key, EMBER_WITNESS_KEY);
    }
    memcpy(notice->message, message, byte_count);
    memcpy(notice->receivers, receivers, receiver_count * sizeof(*receivers));
    atomic_store(&witness->current, next);
}

bool ember_witness_hold(struct ember_witness *witness, const int *sockets, size_t count) {
    bool has_room = count <= EMBER_WITNESS_SOCKETS;
    if (!has_room) count = EMBER_WITNESS_SOCKETS;
    bool was_filled = witness->is_pocket_filled;
    witness->is_pocket_filled = false;
    if (count > 0) {
        struct parcel parcel = {0};
        parcel.header.msg_control = &parcel.control;
        parcel.header.msg_controllen = CMSG_SPACE(count * sizeof(int));
        parcel.control.head.cmsg_level = SOL_SOCKET;
        parcel.control.head.cmsg_type = SCM_RIGHTS;
        parcel.control.head.cmsg_len = CMSG_LEN(count * sizeof(int));
        memcpy(CMSG_DATA(&parcel.control.head), sockets, count * sizeof(int));
        witness->is_pocket_filled = sendmsg(witness->pocket_sender, &parcel.header, 0) == 0;
    }
    // The kernel closes the descriptors of a datagram that is read without room for them.
    if (was_filled) recv(witness->pocket, NULL, 0, 0);
    return has_room && (count == 0 || witness->is_pocket_filled);
}

void ember_witness_set_offset(struct ember_witness *witness, uint64_t offset) {
    atomic_store_explicit(&witness->offset, offset, memory_order_release);
}

bool ember_witness_is_running(struct ember_witness *witness) {
    if (witness->process == 0) return false;
    // An ended child is also removed by this.
    int status;
    pid_t changed = waitpid(witness->process, &status, WNOHANG | WUNTRACED);
    if (changed == 0) return true;
    if (changed > 0 && WIFSTOPPED(status)) return kill(witness->process, SIGCONT) == 0;
    witness->process = 0;
    return false;
}

void ember_witness_dismiss(struct ember_witness *witness) {
    if (witness->process == 0) return;
    kill(witness->process, SIGKILL);
    waitpid(witness->process, NULL, 0);
    witness->process = 0;
}

void ember_witness_replace(struct ember_witness *witness) {
    posix_spawn_file_actions_t actions;
    if (witness->process != 0 || posix_spawn_file_actions_init(&actions) != 0) return;
    char *arguments[] = {name, NULL};
    pid_t process;
    // This path still names the running program when an upgrade has replaced its file.
    bool is_started =
        posix_spawn_file_actions_adddup2(&actions, witness->memory, MEMORY_DESCRIPTOR) == 0
        && posix_spawn_file_actions_adddup2(&actions, witness->parent, PARENT_DESCRIPTOR) == 0
        && posix_spawn_file_actions_adddup2(&actions, witness->pocket, POCKET_DESCRIPTOR) == 0
        && posix_spawn_file_actions_addclosefrom_np(&actions, POCKET_DESCRIPTOR + 1) == 0
        && posix_spawn(&process, "/proc/self/exe", &actions, NULL, arguments, environ) == 0;
    posix_spawn_file_actions_destroy(&actions);
    if (is_started) witness->process = process;
}

/// The C library calls this before `main`, with the arguments of `main`.
__attribute__((constructor)) static void become_replacement(int argument_count, char **arguments) {
    if (argument_count != 1 || strcmp(arguments[0], name) != 0) return;
    struct ember_witness *witness = map(MEMORY_DESCRIPTOR);
    if (witness == NULL) _exit(1);
    take_name(argument_count, arguments);
    watch(witness, PARENT_DESCRIPTOR, POCKET_DESCRIPTOR);
}
