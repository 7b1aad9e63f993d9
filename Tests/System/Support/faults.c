// Every process of a machine (machines.py) loads this library with LD_PRELOAD. It slows down the
// disk and shifts the wall clock. The harness changes the faults at any time, through the file that
// HOST_FAULTS names. That file also counts the flushes.

#define _GNU_SOURCE
#include <dlfcn.h>
#include <errno.h>
#include <fcntl.h>
#include <semaphore.h>
#include <stdint.h>
#include <stdlib.h>
#include <sys/mman.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

// The C library's own function of this name.
#define REAL(name) ({ \
    static __typeof__(name) *_Atomic function; \
    function ?: (function = dlsym(RTLD_NEXT, #name)); \
})

// The layout of the file. `FAULTS` in machines.py has the same order.
struct faults {
    int64_t disk_delay_ms;
    int64_t fsync_hangs;
    int64_t clock_offset_seconds;
    int64_t read_delay_ms;
    int64_t fsync_delay_ms;
    int64_t flush_count;
};

// The constructors of other libraries may read the clock before the file is mapped.
static struct faults none;
static volatile struct faults *faults = &none;

__attribute__((constructor)) static void map_faults(void) {
    int file = open(getenv("HOST_FAULTS"), O_RDWR);
    faults = mmap(NULL, sizeof none, PROT_READ | PROT_WRITE, MAP_SHARED, file, 0);
    if (faults == MAP_FAILED) abort();
    close(file);
}

static void sleep_ms(int64_t milliseconds) {
    struct timespec rest = {milliseconds / 1000, milliseconds % 1000 * 1000000};
    while (milliseconds > 0 && nanosleep(&rest, &rest) != 0 && errno == EINTR) {}
}

ssize_t pwrite(int file, const void *bytes, size_t count, off_t offset) {
    sleep_ms(faults->disk_delay_ms);
    return REAL(pwrite)(file, bytes, count, offset);
}

ssize_t pwrite64(int file, const void *bytes, size_t count, off64_t offset) {
    return pwrite(file, bytes, count, offset);
}

ssize_t pread(int file, void *bytes, size_t count, off_t offset) {
    sleep_ms(faults->read_delay_ms);
    return REAL(pread)(file, bytes, count, offset);
}

ssize_t pread64(int file, void *bytes, size_t count, off64_t offset) {
    return pread(file, bytes, count, offset);
}

static void delay_fsync(void) {
    __atomic_add_fetch(&faults->flush_count, 1, __ATOMIC_RELAXED);
    sleep_ms(faults->disk_delay_ms + faults->fsync_delay_ms);
    while (faults->fsync_hangs) sleep_ms(10);
}

int fdatasync(int file) {
    delay_fsync();
    return REAL(fdatasync)(file);
}

int fsync(int file) {
    delay_fsync();
    return REAL(fsync)(file);
}

int clock_gettime(clockid_t clock, struct timespec *now) {
    int status = REAL(clock_gettime)(clock, now);
    if (clock == CLOCK_REALTIME) now->tv_sec += faults->clock_offset_seconds;
    return status;
}

int gettimeofday(struct timeval *now, void *zone) {
    int status = REAL(gettimeofday)(now, zone);
    now->tv_sec += faults->clock_offset_seconds;
    return status;
}

// The kernel compares the deadline with the true time, so the wait would be longer by the offset.
int sem_timedwait(sem_t *semaphore, const struct timespec *deadline) {
    struct timespec end = {deadline->tv_sec - faults->clock_offset_seconds, deadline->tv_nsec};
    return REAL(sem_timedwait)(semaphore, &end);
}
