#include "bit_loops.h"

#include <stdint.h>
#include <string.h>

// The oldest x86-64 has no instruction that counts bits or shuffles bytes. Every arm64 has both.
// Choosing a clone needs the dynamic loader of glibc.
#if defined(__x86_64__) && defined(__GLIBC__)
#define CLONED __attribute__((target_clones("avx2", "sse4.2", "default")))
#else
#define CLONED
#endif

__attribute__((always_inline)) static inline long count_ones(const void *words, long count) {
    enum { BLOCK_WORDS = 128, LINE_WORDS = 8, PAGE_BYTES = 4096 };
    const uint8_t *bytes = words;
    long ones = 0;
    for (long start = 0; start < count; start += BLOCK_WORDS) {
        long end = count - start < BLOCK_WORDS ? count : start + BLOCK_WORDS;
        // The processor does not read ahead into the next page by itself.
        for (long index = start; index < end; index += LINE_WORDS) {
            __builtin_prefetch(bytes + 8 * index + PAGE_BYTES);
        }
        for (long index = start; index < end; index++) {
            uint64_t word;
            memcpy(&word, bytes + 8 * index, 8);
            ones += __builtin_popcountll(word);
        }
    }
    return ones;
}

CLONED static long count_ones_anywhere(const void *words, long count) {
    return count_ones(words, count);
}

#ifdef __x86_64__
// One instruction counts 512 bits. `target_clones` does not accept this extension.
__attribute__((target("avx512vpopcntdq"))) static long count_ones_by_512(
    const void *words, long count) {
    return count_ones(words, count);
}
#endif

long ember_count_ones(const void *words, long count) {
#ifdef __x86_64__
    if (__builtin_cpu_supports("avx512vpopcntdq")) return count_ones_by_512(words, count);
#endif
    return count_ones_anywhere(words, count);
}

// Without the pragma, a target that is also a source would get the scalar loop.
#define FOR_EACH_BYTE \
    _Pragma("clang loop vectorize(assume_safety)") for (long i = 0; i < count; i++)

CLONED void ember_combine_bits(
    ember_bit_operation operation, void *target, const void *left, const void *right, long count) {
    uint8_t *result = target;
    const uint8_t *first = left, *second = right;
    switch (operation) {
    case EMBER_AND: FOR_EACH_BYTE result[i] = first[i] & second[i]; break;
    case EMBER_OR: FOR_EACH_BYTE result[i] = first[i] | second[i]; break;
    case EMBER_XOR: FOR_EACH_BYTE result[i] = first[i] ^ second[i]; break;
    case EMBER_NOT: FOR_EACH_BYTE result[i] = ~first[i]; break;
    }
}

// Three bytes hold four registers, from the lowest bit on. A step handles 32 registers as eight
// little-endian words. Bytes move only within a half of the vector, which is one instruction.
typedef uint8_t half_vector __attribute__((vector_size(16)));
typedef uint8_t byte_vector __attribute__((vector_size(32)));
typedef uint32_t word_vector __attribute__((vector_size(32)));

CLONED void ember_raise_registers(void *restrict registers, const void *restrict dense) {
    for (long step = 0; step < EMBER_REGISTER_COUNT / 32; step++) {
        half_vector low, high;
        memcpy(&low, (const uint8_t *)dense + 24 * step, 16);
        memcpy(&high, (const uint8_t *)dense + 24 * step + 8, 16);
        word_vector words = (word_vector)__builtin_shufflevector(
            low, high, 0, 1, 2, 2, 3, 4, 5, 5, 6, 7, 8, 8, 9, 10, 11, 11,
            20, 21, 22, 22, 23, 24, 25, 25, 26, 27, 28, 28, 29, 30, 31, 31);
        words = (words & 0xFFF) | (words << 4 & 0xFFF0000);
        words = (words & 0x3F003F) | (words << 2 & 0x3F003F00);
        byte_vector bytes;
        memcpy(&bytes, (uint8_t *)registers + 32 * step, 32);
        bytes = __builtin_elementwise_max(bytes, (byte_vector)words);
        memcpy((uint8_t *)registers + 32 * step, &bytes, 32);
    }
}

CLONED void ember_pack_registers(void *restrict dense, const void *restrict registers) {
    for (long step = 0; step < EMBER_REGISTER_COUNT / 32; step++) {
        word_vector words;
        memcpy(&words, (const uint8_t *)registers + 32 * step, 32);
        words = (words & 0x3F003F) | (words >> 2 & 0xFC00FC0);
        words = (words & 0xFFF) | (words >> 4 & 0xFFF000);
        byte_vector bytes = __builtin_shufflevector(
            (byte_vector)words, (byte_vector)words, 0, 1, 2, 4, 5, 6, 8, 9, 10, 12, 13, 14,
            16, 17, 18, 20, 21, 22, 24, 25, 26, 28, 29, 30, -1, -1, -1, -1, -1, -1, -1, -1);
        memcpy((uint8_t *)dense + 24 * step, &bytes, 24);
    }
}

// Each column of a square of 128 by 128 registers has a counter, which fits into one byte.
CLONED long ember_count_registers(const void *registers, unsigned char value) {
    enum { SIDE = 128 };
    uint8_t columns[SIDE] = {0};
    for (long row = 0; row < EMBER_REGISTER_COUNT; row += SIDE) {
        const uint8_t *bytes = (const uint8_t *)registers + row;
        for (long column = 0; column < SIDE; column++) columns[column] += bytes[column] == value;
    }
    int count = 0;
    for (long column = 0; column < SIDE; column++) count += columns[column];
    return count;
}
