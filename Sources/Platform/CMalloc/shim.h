// `malloc` and `free` without the rest of the C library, so targets that do no I/O may call them.
#ifndef EMBER_MALLOC_H
#define EMBER_MALLOC_H

static inline void *ember_malloc(long count) { return __builtin_malloc((unsigned long)count); }

static inline void *ember_malloc_aligned(long alignment, long count) {
    extern int posix_memalign(void **, unsigned long, unsigned long);
    void *block;
    return posix_memalign(&block, (unsigned long)alignment, (unsigned long)count) == 0 ? block : 0;
}

static inline void ember_free(void *block) { __builtin_free(block); }

// The number of holders of a block that threads share. Swift's atomics come with its locks, which
// these targets must not import.
static inline unsigned ember_holders_count(const unsigned *count) {
    return __atomic_load_n(count, __ATOMIC_ACQUIRE);
}

// Returns the new number.
static inline unsigned ember_holders_add(unsigned *count, int change) {
    return __atomic_add_fetch(count, (unsigned)change, __ATOMIC_ACQ_REL);
}

// Asks the processor for a cache line, which Swift cannot do. No address makes it fail.
static inline void ember_prefetch(const void *address) { __builtin_prefetch(address); }

#endif
