// A thread whose stack has overflowed can run a signal handler only on another stack, and each
// thread must register its own. SwiftNIO, libdispatch and libmicrohttpd start threads without a
// hook for that. So this program has its own `pthread_create`, which wraps that of the C library.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdlib.h>

#include "crash_parts.h"

/// The processor's state takes up to 12 KB, the report 4 KB, and the unwinder a few more.
enum { SIGNAL_STACK_BYTES = 64 << 10 };

static atomic_bool provides_stacks;

static void use_for_signals(void *stack) {
    sigaltstack(&(stack_t){.ss_sp = stack, .ss_size = SIGNAL_STACK_BYTES}, NULL);
}

void ember_crash_provide_stacks(void) {
    static char stack[SIGNAL_STACK_BYTES];
    use_for_signals(stack);
    atomic_store(&provides_stacks, true);
}

// AddressSanitizer has its own wrapper, which also provides these stacks.
#if !__has_feature(address_sanitizer)

struct start {
    void *(*body)(void *);
    void *argument;
};

/// The signal stack is the far end of the thread's own. It takes no memory until it is used.
static void *run_thread(void *allocated) {
    struct start start = *(struct start *)allocated;
    free(allocated);
    char stack[SIGNAL_STACK_BYTES];
    use_for_signals(stack);
    void *result = start.body(start.argument);
    sigaltstack(&(stack_t){.ss_flags = SS_DISABLE}, NULL);
    return result;
}

int pthread_create(
    pthread_t *thread, const pthread_attr_t *attributes, void *(*body)(void *), void *argument
) {
    __typeof__(pthread_create) *create = dlsym(RTLD_NEXT, "pthread_create");
    if (!atomic_load(&provides_stacks)) return create(thread, attributes, body, argument);
    struct start *start = malloc(sizeof(*start));
    if (start == NULL) return EAGAIN;
    *start = (struct start){body, argument};
    int status = create(thread, attributes, run_thread, start);
    if (status != 0) free(start);
    return status;
}

#endif
