// The controls of jemalloc, which is the `malloc` of every program that links this target.
#ifndef EMBER_ALLOCATOR_H
#define EMBER_ALLOCATOR_H

#include <stdbool.h>
#include <stddef.h>

// The memory of the whole process, in bytes.
struct ember_allocator_usage {
    // Blocks that are in use.
    long allocated;
    // Pages that hold such blocks.
    long active;
    // Free pages that the kernel has not got back yet.
    long dirty;
    // Active and dirty pages, and the allocator's own tables.
    long resident;
};

// Takes some tens of microseconds.
struct ember_allocator_usage ember_allocator_usage(void);

// Whether a copy of the block would help to empty its slab. The address is in a block of `malloc`:
// anywhere in a small one, or in the first page of a large one.
bool ember_allocator_should_move(const void *_Nonnull address);

// From now on the blocks of the calling thread come straight from the slabs, and go straight back.
// With a cache, a copy would get the place that the last copy has left.
void ember_allocator_disable_thread_cache(void);

// From now on a freed block below this size keeps its pages, until they decay or are purged.
void ember_allocator_keep_free_blocks(size_t byte_limit);

// Returns the free pages to the kernel that have been unused for some seconds.
void ember_allocator_decay(void);

// Returns all free pages to the kernel.
void ember_allocator_purge(void);

// Calls `write` with each part of jemalloc's own report.
void ember_allocator_report(
    void (*_Nonnull write)(void *_Nonnull context, const char *_Nonnull text),
    void *_Nonnull context);

#endif
