// SHA-1 (FIPS 180-4, 6.1). It only names scripts; nothing relies on its strength.
#include <string.h>

#include "ember_lua.h"

static uint32_t rotate(uint32_t word, int bits) { return word << bits | word >> (32 - bits); }

static void digest_block(uint32_t state[5], const uint8_t block[64]) {
    uint32_t w[16];
    for (int t = 0; t < 16; t++, block += 4) {
        w[t] = (uint32_t)block[0] << 24 | (uint32_t)(block[1] << 16 | block[2] << 8 | block[3]);
    }
    uint32_t a = state[0], b = state[1], c = state[2], d = state[3], e = state[4];
#pragma clang loop unroll(full)
    for (int t = 0; t < 80; t++) {
        if (t >= 16) {
            w[t % 16] = rotate(w[(t - 3) % 16] ^ w[(t - 8) % 16] ^ w[(t - 14) % 16] ^ w[t % 16], 1);
        }
        uint32_t mixed = t < 20 ? ((b & c) | (~b & d)) + 0x5A827999
            : t < 40            ? (b ^ c ^ d) + 0x6ED9EBA1
            : t < 60            ? ((b & c) | (b & d) | (c & d)) + 0x8F1BBCDC
                                : (b ^ c ^ d) + 0xCA62C1D6;
        uint32_t next = rotate(a, 5) + mixed + e + w[t % 16];
        e = d, d = c, c = rotate(b, 30), b = a, a = next;
    }
    state[0] += a, state[1] += b, state[2] += c, state[3] += d, state[4] += e;
}

void ember_sha1_hex(ember_lua_bytes bytes, void *digits) {
    uint32_t state[5] = {0x67452301, 0xEFCDAB89, 0x98BADCFE, 0x10325476, 0xC3D2E1F0};
    const uint8_t *next = bytes.base;
    size_t left = (size_t)bytes.count;
    for (; left >= 64; left -= 64, next += 64) digest_block(state, next);

    // The padding is one bit, zeros, and the number of bits in the last eight bytes.
    uint8_t tail[128] = {0};
    size_t tail_count = left < 56 ? 64 : 128;
    if (left > 0) memcpy(tail, next, left);
    tail[left] = 0x80;
    for (size_t index = 0; index < 8; index++) {
        tail[tail_count - 1 - index] = (uint8_t)((uint64_t)bytes.count * 8 >> 8 * index);
    }
    for (size_t start = 0; start < tail_count; start += 64) digest_block(state, tail + start);

    for (int index = 0; index < 40; index++) {
        ((char *)digits)[index] = "0123456789abcdef"[state[index / 8] >> (28 - index % 8 * 4) & 15];
    }
}
