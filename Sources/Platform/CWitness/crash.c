// The crash handler. It is written in C, because a signal handler may not use the Swift runtime.
#define _GNU_SOURCE
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <sched.h>
#include <stdatomic.h>
#include <sys/prctl.h>
#include <sys/resource.h>
#include <sys/syscall.h>
#include <time.h>
#include <unistd.h>

#include "crash_parts.h"
#include "witness.h"

/// All signals whose default action is a core dump.
static const char *const signal_names[] = {
    [SIGQUIT] = "SIGQUIT", [SIGILL] = "SIGILL",   [SIGTRAP] = "SIGTRAP", [SIGABRT] = "SIGABRT",
    [SIGBUS] = "SIGBUS",   [SIGFPE] = "SIGFPE",   [SIGSEGV] = "SIGSEGV", [SIGXCPU] = "SIGXCPU",
    [SIGXFSZ] = "SIGXFSZ", [SIGSYS] = "SIGSYS",
};

/// The report takes a few milliseconds. If it hangs, SIGKILL comes after this time.
enum { REPORT_SECONDS_LIMIT = 1 };

static pid_t node;
static bool dumps_core;
static timer_t deadline;
static bool has_deadline;
static atomic_flag has_crashed = ATOMIC_FLAG_INIT;

/// Zero seconds cancel it.
static void set_deadline(time_t seconds) {
    struct itimerspec time = {.it_value.tv_sec = seconds};
    if (has_deadline) timer_settime(deadline, 0, &time, NULL);
}

/// Runs in a process that shares the node's memory, and ends when the node has ended.
static int hold_memory(void *unused) {
    (void)unused;
    // These are copies of the node's descriptors, with its ports and the lock of its directory.
    if (syscall(SYS_close_range, 0, ~0U, 0) != 0) return 0;
    struct pollfd end = {.fd = (int)syscall(SYS_pidfd_open, node, 0), .events = POLLIN};
    if (end.fd >= 0) poll(&end, 1, REPORT_SECONDS_LIMIT * 1000);
    return 0;
}

/// The last thread that leaves an address space frees it, which takes longer the more keys there
/// are, and the witness waits for all threads of the node. So another process leaves last.
static void defer_freeing_memory(void) {
    static _Alignas(16) char stack[32 << 10];
    clone(hold_memory, stack + sizeof(stack), CLONE_VM | SIGCHLD, NULL);
}

/// The supervisor sees the signal as the cause of the end.
static _Noreturn void end_by(int number) {
    signal(number, SIG_DFL);
    sigset_t only;
    sigemptyset(&only);
    sigaddset(&only, number);
    pthread_sigmask(SIG_UNBLOCK, &only, NULL);
    raise(number);
    // Process 1 of a container is immune to the signals that it sends itself.
    _exit(128 + number);
}

/// Other threads still serve while this runs, so it must not wake the witness.
static void handle_crash(int number, siginfo_t *info, void *context) {
    (void)context;
    // Unlike a limit on the size, this stops every kind of core handler. It also locks debuggers
    // and profilers out, so it is not set earlier.
    if (!dumps_core) prctl(PR_SET_DUMPABLE, 0);
    // The witness is a fork, and has no log.
    if (getpid() != node) end_by(number);
    // The first thread that crashes ends the process.
    while (atomic_flag_test_and_set(&has_crashed)) pause();
    set_deadline(REPORT_SECONDS_LIMIT);
    ember_crash_report(signal_names[number], info);
    if (dumps_core) set_deadline(0);
    else defer_freeing_memory();
    end_by(number);
}

/// For an end without the handler: that of a thread which blocks the signal, or of a witness that
/// was started anew. Children inherit both settings.
static void keep_memory_out_of_dumps(void) {
    // The kernel pipes a dump to a program at any limit but 1, and no file is as short as that.
    struct rlimit limit;
    if (getrlimit(RLIMIT_CORE, &limit) == 0 && limit.rlim_max > 0) {
        limit.rlim_cur = 1;
        setrlimit(RLIMIT_CORE, &limit);
    }
    // If the hard limit is 0, or the handler is a socket, the dump has none of the mappings.
    int filter = open("/proc/self/coredump_filter", O_WRONLY | O_CLOEXEC);
    if (filter < 0) return;
    (void)!write(filter, "0", 1);
    close(filter);
}

void ember_crash_install(bool wants_core, bool is_json) {
    node = getpid();
    dumps_core = wants_core;
    if (!dumps_core) keep_memory_out_of_dumps();
    struct sigevent event = {.sigev_notify = SIGEV_SIGNAL, .sigev_signo = SIGKILL};
    has_deadline = timer_create(CLOCK_MONOTONIC, &event, &deadline) == 0;
    ember_crash_prepare_report(is_json);
    ember_crash_provide_stacks();
    struct sigaction action = {.sa_sigaction = handle_crash, .sa_flags = SA_SIGINFO | SA_ONSTACK};
    sigfillset(&action.sa_mask);
    for (int number = 1; number < (int)(sizeof(signal_names) / sizeof(*signal_names)); number++) {
        struct sigaction former;
        if (signal_names[number] == NULL || sigaction(number, NULL, &former) != 0) continue;
        // This replaces Swift's backtracer, which suspends the process for seconds.
        if (former.sa_handler != SIG_IGN) sigaction(number, &action, NULL);
    }
}
