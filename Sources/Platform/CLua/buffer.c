// Buffers that belong to the sandbox, and the ways to write numbers into them.
#include <math.h>
#include <stdio.h>
#include <stdlib.h>

#include "sandbox.h"

void buffer_grow(ember_lua *sandbox, buffer *bytes, size_t needed) {
    size_t available = (size_t)ember_lua_available(sandbox);
    size_t spare = bytes->capacity < available / 4 ? bytes->capacity : available / 4;
    size_t capacity = bytes->count + needed + spare + 256;
    char *base = allocate(sandbox, bytes->base, bytes->capacity, capacity);
    // Outside of an operation only the system refuses memory, and nobody would catch an error.
    if (!base && !sandbox->enforces_limit) abort();
    if (!base) raise_memory_limit(sandbox);
    bytes->base = base;
    bytes->capacity = capacity;
}

void buffer_reset(ember_lua *sandbox, buffer *bytes, size_t kept) {
    bytes->count = 0;
    if (bytes->capacity <= kept) return;
    allocate(sandbox, bytes->base, bytes->capacity, 0);
    *bytes = (buffer){0};
}

void append_integer(ember_lua *sandbox, buffer *bytes, int64_t value) {
    char digits[20];
    char *end = digits + sizeof digits, *first = end;
    uint64_t rest = value < 0 ? -(uint64_t)value : (uint64_t)value;
    do {
        *--first = (char)('0' + rest % 10);
        rest /= 10;
    } while (rest > 0);
    if (value < 0) *--first = '-';
    append(sandbox, bytes, first, (size_t)(end - first));
}

void append_double(ember_lua *sandbox, buffer *bytes, double value) {
    char text[32];
    append(sandbox, bytes, text, (size_t)sandbox->host.write_double(value, text));
}

void append_number(ember_lua *sandbox, buffer *bytes, double value, int precision) {
    // Most numbers are whole, and `snprintf` takes longer than a whole command.
    double bound = precision == 14 ? 1e14 : 10;
    if (fabs(value) < bound && value == (double)(int64_t)value && (value != 0 || !signbit(value))) {
        append_integer(sandbox, bytes, (int64_t)value);
        return;
    }
    char text[32];
    append(sandbox, bytes, text, (size_t)snprintf(text, sizeof text, "%.*g", precision, value));
    charge(sandbox, 50);
}

void append_bits(ember_lua *sandbox, uint64_t bits, size_t size, bool is_big_endian) {
    char *target = extend(sandbox, &sandbox->scratch, size);
    for (size_t index = 0; index < size; index++, bits >>= 8) {
        target[is_big_endian ? size - 1 - index : index] = (char)bits;
    }
}

uint64_t read_bits(const char *source, size_t size, bool is_big_endian) {
    uint64_t bits = 0;
    for (size_t index = 0; index < size; index++) {
        bits = bits << 8 | (uint8_t)source[is_big_endian ? index : size - 1 - index];
    }
    return bits;
}

void push_scratch(lua_State *L, size_t mark) {
    ember_lua *sandbox = sandbox_of(L);
    size_t count = sandbox->scratch.count - mark;
    lua_pushlstring(L, count > 0 ? sandbox->scratch.base + mark : "", count);
    sandbox->scratch.count = mark;
    charge_bytes(sandbox, count);
}
