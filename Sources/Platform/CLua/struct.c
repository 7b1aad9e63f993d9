// The `struct` library, which packs values into the layout of a C structure.
//
//   > <        big or little endian         ![n]    align to at most n bytes
//   b h l      1, 2 and 8 bytes, signed     i[n]    n bytes, signed
//   B H L T    the same, unsigned           I[n]    n bytes, unsigned
//   f d        float and double             x       a byte of padding
//   s          a string and a zero byte     c[n]    n bytes; for c0 see the functions
#include <ctype.h>
#include <limits.h>

#include "sandbox.h"

enum { INTEGER_SIZE_LIMIT = 32, NATURAL_ALIGNMENT = 8 };

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const char *next;
    bool is_big_endian;
    size_t alignment;
    // In Redis, only `struct.size` does that.
    bool skips_unknown_letters;
    // The current field.
    char kind;
    size_t size;
} format;

static format start_format(lua_State *L) {
    const char *text = luaL_checkstring(L, 1);
    return (format){.L = L, .sandbox = sandbox_of(L), .next = text, .alignment = 1};
}

// The number must fit into an `int` (CVE-2020-14147).
static size_t read_size(format *f, size_t standard) {
    if (!isdigit((uint8_t)*f->next)) return standard;
    size_t size = 0;
    while (isdigit((uint8_t)*f->next)) {
        size = size * 10 + (size_t)(*f->next++ - '0');
        if (size > INT_MAX) luaL_error(f->L, "integral size overflow");
    }
    return size;
}

static void read_option(format *f) {
    if (f->kind == '>' || f->kind == '<') {
        f->is_big_endian = f->kind == '>';
    } else if (f->kind == '!') {
        f->alignment = read_size(f, NATURAL_ALIGNMENT);
        if (__builtin_popcountl(f->alignment) != 1) {
            luaL_error(f->L, "alignment %d is not a power of 2", (int)f->alignment);
        }
    } else if (f->kind != ' ' && !(f->skips_unknown_letters && isalnum((uint8_t)f->kind))) {
        luaL_argerror(f->L, 1, lua_pushfstring(f->L, "invalid format option '%c'", f->kind));
    }
}

// Moves to the next field. Returns false at the end.
static bool next_field(format *f) {
    while ((f->kind = *f->next++)) {
        charge(f->sandbox, (size_t)f->sandbox->weight + 4);
        switch (f->kind) {
        case 's': f->size = 0; return true;
        case 'b': case 'B': case 'x': f->size = 1; return true;
        case 'h': case 'H': f->size = 2; return true;
        case 'f': f->size = 4; return true;
        case 'l': case 'L': case 'T': case 'd': f->size = 8; return true;
        case 'c': f->size = read_size(f, 1); return true;
        case 'i': case 'I':
            f->size = read_size(f, 4);
            if (f->size > INTEGER_SIZE_LIMIT) {
                luaL_error(
                    f->L, "integral size %d is larger than limit of %d", (int)f->size,
                    INTEGER_SIZE_LIMIT);
            }
            return true;
        default: read_option(f);
        }
    }
    return false;
}

static size_t padding_at(const format *f, size_t offset) {
    if (f->size == 0 || f->kind == 'c') return 0;
    size_t unit = f->size < f->alignment ? f->size : f->alignment;
    return (unit - (offset & (unit - 1))) & (unit - 1);
}

static uint64_t bits_of(const format *f, double value) {
    if (f->kind == 'f') return (float_bits){.value = (float)value}.bits;
    if (f->kind == 'd') return (double_bits){.value = value}.bits;
    if (value >= 0x1p64) return 0;
    return value >= 0x1p63 ? (uint64_t)value : (uint64_t)to_integer(value);
}

// `c0` takes the whole string.
static void pack_string(format *f, int argument) {
    size_t count;
    const char *text = luaL_checklstring(f->L, argument, &count);
    // Redis names the next argument in this error.
    luaL_argcheck(f->L, count >= f->size, argument + 1, "string too short");
    append(f->sandbox, &f->sandbox->scratch, text, f->size > 0 ? f->size : count);
    if (f->kind == 's') append_byte(f->sandbox, &f->sandbox->scratch, 0);
}

static int pack(lua_State *L) {
    format f = start_format(L);
    size_t mark = f.sandbox->scratch.count;
    // A missing argument is reported as nil, as in Redis.
    lua_pushnil(L);
    for (int argument = 2; next_field(&f);) {
        append_bits(f.sandbox, 0, padding_at(&f, f.sandbox->scratch.count - mark), false);
        if (f.kind == 'c' || f.kind == 's') {
            pack_string(&f, argument++);
        } else {
            uint64_t bits = f.kind == 'x' ? 0 : bits_of(&f, luaL_checknumber(L, argument++));
            append_bits(f.sandbox, bits, f.size, f.is_big_endian);
        }
    }
    push_scratch(L, mark);
    return 1;
}

static double number_at(const format *f, const char *bytes) {
    uint64_t bits = read_bits(bytes, f->size, f->is_big_endian);
    if (f->kind == 'f') return (float_bits){.bits = (uint32_t)bits}.value;
    if (f->kind == 'd') return (double_bits){.bits = bits}.value;
    return islower(f->kind) ? (double)extend_sign(bits, f->size) : (double)bits;
}

// `c0` takes its size from the value before it, which it replaces.
static size_t pop_size(lua_State *L, bool has_values) {
    if (!has_values || !lua_isnumber(L, -1)) luaL_error(L, "format 'c0' needs a previous size");
    size_t size = (size_t)to_integer(lua_tonumber(L, -1));
    lua_pop(L, 1);
    return size;
}

// Returns the values, and then the position behind them.
static int unpack(lua_State *L) {
    format f = start_format(L);
    size_t count;
    const char *bytes = luaL_checklstring(L, 2, &count);
    lua_Integer position = luaL_optinteger(L, 3, 1);
    luaL_argcheck(L, position != 0, 3, "offset must be 1 or greater");
    size_t offset = (size_t)position - 1;
    int base = lua_gettop(L);
    for (; next_field(&f); offset += f.size) {
        luaL_argcheck(L, offset <= count, 2, "data string too short");
        offset += padding_at(&f, offset);
        if (f.kind == 'c' && f.size == 0) f.size = pop_size(L, lua_gettop(L) > base);
        luaL_argcheck(L, offset <= count && f.size <= count - offset, 2, "data string too short");
        luaL_checkstack(L, 2, "too many results");
        if (f.kind == 's') {
            f.size = strlen(bytes + offset) + 1;
            if (f.size > count - offset) return luaL_error(L, "unfinished string in data");
            lua_pushlstring(L, bytes + offset, f.size - 1);
        } else if (f.kind == 'c') {
            lua_pushlstring(L, bytes + offset, f.size);
        } else if (f.kind != 'x') {
            lua_pushnumber(L, number_at(&f, bytes + offset));
        }
    }
    lua_pushinteger(L, (lua_Integer)(offset + 1));
    return lua_gettop(L) - base;
}

static int size(lua_State *L) {
    format f = start_format(L);
    f.skips_unknown_letters = true;
    size_t total = 0;
    while (next_field(&f)) {
        luaL_argcheck(L, f.kind != 's', 1, "option 's' has no fixed size");
        luaL_argcheck(L, f.kind != 'c' || f.size > 0, 1, "option 'c0' has no fixed size");
        total += padding_at(&f, total) + f.size;
    }
    lua_pushinteger(L, (lua_Integer)total);
    return 1;
}

void push_struct(lua_State *L) {
    static const luaL_Reg functions[] = {
        {"pack", pack}, {"unpack", unpack}, {"size", size}, {NULL, NULL}};
    lua_newtable(L);
    luaL_register(L, NULL, functions);
}
