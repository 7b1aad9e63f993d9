// The processor's cycle counter. One instruction reads it, where `clock_gettime` takes dozens.
#ifndef EMBER_CYCLES_H
#define EMBER_CYCLES_H

#include <stdbool.h>
#include <stdint.h>

// Whether the kernel's own clock runs on the counter. The kernel has then checked that its rate is
// constant, and that all cores agree.
bool ember_cycles_are_steady(void);

// Has a meaning only if `ember_cycles_are_steady`.
static inline int64_t ember_cycles(void) {
#if defined(__x86_64__)
    return (int64_t)__builtin_ia32_rdtsc();
#elif defined(__aarch64__)
    int64_t cycles;
    __asm__ volatile("mrs %0, cntvct_el0" : "=r"(cycles));
    return cycles;
#else
    return 0;
#endif
}

#endif
