// Transcripts load this library into emberctl with LD_PRELOAD, to observe the unchanged program.
//
//     REQUEST_LOG=FILE     The first line of each HTTP request is appended to the file.
//     STOP_AFTER_BYTES=N   emberctl stops itself once, when it has received so many bytes. A
//                          SIGSTOP from outside could come after a download has ended.
//
// It also resolves NAME.localhost, as libcurl does. Nodes that need the name of a pod load it too.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <fcntl.h>
#include <netdb.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <unistd.h>

// Nodes and other programs that emberctl starts do not get the library.
__attribute__((constructor)) static void start(void) { unsetenv("LD_PRELOAD"); }

static void record(const char *bytes, size_t count) {
    static const char ending[] = " HTTP/1.1\r\n";
    const char *path = getenv("REQUEST_LOG");
    const char *end = memchr(bytes, '\n', count);
    if (!path || !end) return;
    ssize_t length = end + 1 - bytes;
    if (!memmem(bytes, length, ending, strlen(ending))) return;
    int log = open(path, O_WRONLY | O_APPEND | O_CREAT | O_CLOEXEC, 0600);
    if (write(log, bytes, length) != length) abort();
    close(log);
}

ssize_t send(int socket, const void *bytes, size_t count, int flags) {
    record(bytes, count);
    return sendto(socket, bytes, count, flags, NULL, 0);
}

ssize_t gnutls_record_send(void *session, const void *bytes, size_t count) {
    record(bytes, count);
    ssize_t (*original)(void *, const void *, size_t) =
        dlsym(dlopen("libgnutls.so.30", RTLD_NOW), "gnutls_record_send");
    return original(session, bytes, count);
}

ssize_t recv(int socket, void *bytes, size_t capacity, int flags) {
    static atomic_long total;
    const char *limit = getenv("STOP_AFTER_BYTES");
    ssize_t count = recvfrom(socket, bytes, capacity, flags, NULL, NULL);
    if (!limit || count <= 0) return count;
    long before = atomic_fetch_add(&total, count);
    if (before < atol(limit) && before + count >= atol(limit)) raise(SIGSTOP);
    return count;
}

int getaddrinfo(
    const char *host, const char *port, const struct addrinfo *hints, struct addrinfo **found) {
    const char *domain = host ? strrchr(host, '.') : NULL;
    __typeof__(getaddrinfo) *original = dlsym(RTLD_NEXT, "getaddrinfo");
    if (domain && !strcmp(domain, ".localhost")) host = "127.0.0.1";
    return original(host, port, hints, found);
}
