// `malloc` and `free` without the rest of the C library, so targets that do no I/O may call them.
#ifndef EMBER_MALLOC_H
#define EMBER_MALLOC_H

static inline void *ember_malloc(long count) { return __builtin_malloc((unsigned long)count); }

static inline void ember_free(void *block) { __builtin_free(block); }

#endif
