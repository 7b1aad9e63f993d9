// Crashes on a second thread, with the node's crash handler: crashes trap|abort|null|overflow
#include <pthread.h>
#include <stdlib.h>
#include <string.h>

#include "witness.h"

static volatile int depth;

static void recurse(void) {
    if (++depth > 0) recurse();
    depth--;
}

static void *crash(void *kind) {
    int *volatile nowhere = NULL;
    if (strcmp(kind, "trap") == 0) __builtin_trap();
    if (strcmp(kind, "abort") == 0) abort();
    if (strcmp(kind, "null") == 0) *nowhere = 1;
    if (strcmp(kind, "overflow") == 0) recurse();
    return NULL;
}

int main(int argument_count, char **arguments) {
    if (argument_count != 2) return 2;
    ember_crash_install(false, true);
    pthread_t thread;
    if (pthread_create(&thread, NULL, crash, arguments[1]) != 0) return 2;
    return pthread_join(thread, NULL);
}
