#include "allocator.h"

#include <jemalloc/jemalloc.h>
#include <pthread.h>
#include <stdint.h>

// jemalloc reads this before the first allocation.
//
// - With one arena, every thread can use what another one has freed. The caches of the threads
//   keep them from contending for it.
// - A slab has at least three pages. Its record of 128 bytes would add 3 % to a single one.
__attribute__((visibility("default"), used)) const char *malloc_conf =
    "narenas:1,oversize_threshold:0,slab_sizes:32-32:4|64-64:4|128-128:4|"
    "256-256:4|512-512:4|1024-1024:4|2048-2048:4|4096-4096:4|8192-8192:4";

static long read_size(const char *name) {
    size_t value = 0, size = sizeof value;
    mallctl(name, &value, &size, NULL, 0);
    return (long)value;
}

struct ember_allocator_usage ember_allocator_usage(void) {
    // The statistics are those of the last write to `epoch`.
    uint64_t epoch = 1;
    mallctl("epoch", NULL, NULL, &epoch, sizeof epoch);
    return (struct ember_allocator_usage){
        .allocated = read_size("stats.allocated"),
        .active = read_size("stats.active"),
        .dirty = read_size("stats.arenas.0.pdirty") * read_size("arenas.page"),
        .resident = read_size("stats.resident"),
    };
}

// The result of `experimental.utilization.query`. A bin is all slabs of one size class.
struct utilization {
    // The slab from which the next block of this class comes.
    const char *current_slab;
    size_t slab_free_count, slab_block_count, slab_byte_count;
    size_t bin_free_count, bin_block_count;
};

static size_t query[3], query_length = 3;

static void find_query(void) {
    mallctlnametomib("experimental.utilization.query", query, &query_length);
}

bool ember_allocator_should_move(const void *address) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, find_query);
    struct utilization use;
    size_t size = sizeof use;
    if (mallctlbymib(query, query_length, &use, &size, &address, sizeof address) != 0) return false;
    // A large block counts as a full slab.
    if (use.slab_free_count == 0) return false;
    if ((uintptr_t)address - (uintptr_t)use.current_slab < use.slab_byte_count) return false;
    // Moves must be able to free a slab, and a thirty-second of the bin.
    if (use.bin_free_count < use.slab_block_count) return false;
    if (use.bin_free_count < use.bin_block_count / 32) return false;
    // Slabs that are emptier than the mean give their blocks to the others. The margin lets that
    // begin when all are equally full.
    return 8 * use.slab_free_count * use.bin_block_count
        >= 7 * use.bin_free_count * use.slab_block_count;
}

void ember_allocator_disable_thread_cache(void) {
    bool is_enabled = false;
    mallctl("thread.tcache.enabled", NULL, NULL, &is_enabled, sizeof is_enabled);
}

void ember_allocator_keep_free_blocks(size_t byte_limit) {
    // The option of this name does not reach the first arena, which starts with 8 MiB.
    mallctl("arena.0.oversize_threshold", NULL, NULL, &byte_limit, sizeof byte_limit);
}

void ember_allocator_decay(void) { mallctl("arena.0.decay", NULL, NULL, NULL, 0); }

void ember_allocator_purge(void) { mallctl("arena.0.purge", NULL, NULL, NULL, 0); }

void ember_allocator_report(void (*write)(void *context, const char *text), void *context) {
    // Without the statistics of mutexes.
    malloc_stats_print(write, context, "x");
}
