// The `cmsgpack` library. It behaves as lua-cmsgpack 0.4.0, which knows MessagePack without its
// binary and extension types. https://github.com/msgpack/msgpack/blob/master/spec.md
#include "sandbox.h"

// A table at this depth is written as nil, which ends a cycle.
enum { PACK_DEPTH_LIMIT = 16 };

// The first byte of a value. Each sized type is followed by those of twice its size.
enum {
    FIXED_MAP = 0x80, FIXED_ARRAY = 0x90, FIXED_STRING = 0xA0,
    NIL = 0xC0, FALSE = 0xC2, TRUE = 0xC3, FLOAT_32 = 0xCA, FLOAT_64 = 0xCB,
    UNSIGNED_8 = 0xCC, SIGNED_8 = 0xD0, STRING_8 = 0xD9, ARRAY_16 = 0xDC, MAP_16 = 0xDE,
    FIXED_NEGATIVE = 0xE0,
};

// Packing

static void pack_value(lua_State *L, ember_lua *sandbox, int depth);

static void put(ember_lua *sandbox, int type, uint64_t bits, size_t size) {
    append_byte(sandbox, &sandbox->scratch, type);
    append_bits(sandbox, bits, size, true);
}

// Uses the first of the types that has room for the number. `type` has `size` bytes.
static void put_unsigned(ember_lua *sandbox, int type, size_t size, uint64_t number) {
    for (; size < 8 && number >> 8 * size; size *= 2) type++;
    put(sandbox, type, number, size);
}

static void pack_integer(ember_lua *sandbox, int64_t value) {
    if (value >= -32 && value <= 127) {
        put(sandbox, (int)value, 0, 0);
    } else if (value > 0) {
        put_unsigned(sandbox, UNSIGNED_8, 1, (uint64_t)value);
    } else {
        int step = (value < INT8_MIN) + (value < INT16_MIN) + (value < INT32_MIN);
        put(sandbox, SIGNED_8 + step, (uint64_t)value, (size_t)1 << step);
    }
}

static void pack_number(ember_lua *sandbox, double value) {
    if ((double)to_integer(value) == value) {
        pack_integer(sandbox, to_integer(value));
    } else if ((float)value == value) {
        put(sandbox, FLOAT_32, (float_bits){.value = (float)value}.bits, 4);
    } else {
        put(sandbox, FLOAT_64, (double_bits){.value = value}.bits, 8);
    }
}

static void pack_string(lua_State *L, ember_lua *sandbox) {
    size_t count;
    const char *text = lua_tolstring(L, -1, &count);
    if (count > UINT32_MAX) raise_memory_limit(sandbox);
    if (count < 32) {
        put(sandbox, FIXED_STRING + (int)count, 0, 0);
    } else {
        put_unsigned(sandbox, STRING_8, 1, count);
    }
    append(sandbox, &sandbox->scratch, text, count);
    charge_bytes(sandbox, count);
}

// Counts the entries of the top table, and tells whether its keys are 1 to that count.
static bool is_array(lua_State *L, int *count) {
    double highest = 0;
    bool has_only_indices = true;
    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1), ++*count) {
        double key = lua_type(L, -2) == LUA_TNUMBER ? lua_tonumber(L, -2) : 0;
        if (key < 1 || key != (double)to_integer(key)) has_only_indices = false;
        if (key > highest) highest = key;
    }
    return has_only_indices && highest == *count;
}

static void pack_table(lua_State *L, ember_lua *sandbox, int depth) {
    luaL_checkstack(L, 3, "too many arguments");
    int count = 0;
    bool is_map = !is_array(L, &count);
    charge(sandbox, (size_t)(count + sandbox->weight));
    if (count < 16) {
        put(sandbox, (is_map ? FIXED_MAP : FIXED_ARRAY) + count, 0, 0);
    } else {
        put_unsigned(sandbox, is_map ? MAP_16 : ARRAY_16, 2, (uint64_t)count);
    }
    if (is_map) {
        for (lua_pushnil(L); lua_next(L, -2);) {
            lua_pushvalue(L, -2);
            pack_value(L, sandbox, depth + 1);
            pack_value(L, sandbox, depth + 1);
        }
    } else {
        for (int index = 1; index <= count; index++) {
            lua_rawgeti(L, -1, index);
            pack_value(L, sandbox, depth + 1);
        }
    }
}

// Pops the value.
static void pack_value(lua_State *L, ember_lua *sandbox, int depth) {
    charge(sandbox, 4);
    int type = lua_type(L, -1);
    if (type == LUA_TSTRING) {
        pack_string(L, sandbox);
    } else if (type == LUA_TNUMBER) {
        pack_number(sandbox, lua_tonumber(L, -1));
    } else if (type == LUA_TBOOLEAN) {
        put(sandbox, lua_toboolean(L, -1) ? TRUE : FALSE, 0, 0);
    } else if (type == LUA_TTABLE && depth < PACK_DEPTH_LIMIT) {
        pack_table(L, sandbox, depth);
    } else {
        put(sandbox, NIL, 0, 0);
    }
    lua_pop(L, 1);
}

static int pack(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    int count = lua_gettop(L);
    luaL_argcheck(L, count > 0, 0, "MessagePack pack needs input.");
    for (int index = 1; index <= count; index++) {
        lua_pushvalue(L, index);
        pack_value(L, sandbox, 0);
    }
    push_scratch(L, mark);
    return 1;
}

// Unpacking

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const char *next;
    size_t left;
} unpacker;

static void unpack_value(unpacker *u);

static const char *take(unpacker *u, size_t count) {
    if (count > u->left) luaL_error(u->L, "Missing bytes in input.");
    u->next += count;
    u->left -= count;
    return u->next - count;
}

static uint64_t take_number(unpacker *u, int size) {
    return read_bits(take(u, (size_t)size), (size_t)size, true);
}

static void unpack_string(unpacker *u, uint64_t count) {
    lua_pushlstring(u->L, take(u, count), count);
    charge_bytes(u->sandbox, count);
}

// The count comes from the input, so it reserves nothing.
static void unpack_table(unpacker *u, uint64_t count, bool is_map) {
    lua_newtable(u->L);
    for (uint64_t index = 1; index <= count; index++) {
        if (is_map) {
            unpack_value(u);
        } else {
            lua_pushnumber(u->L, (double)index);
        }
        unpack_value(u);
        lua_rawset(u->L, -3);
    }
}

static void unpack_value(unpacker *u) {
    lua_State *L = u->L;
    charge(u->sandbox, 4);
    int type = (int)take_number(u, 1);
    // Lua's stack also bounds the recursion.
    luaL_checkstack(
        L, 2, "too many return values at once; use unpack_one or unpack_limit instead.");
    if (type < FIXED_MAP || type >= FIXED_NEGATIVE) {
        lua_pushinteger(L, (int8_t)type);
    } else if (type < FIXED_STRING) {
        unpack_table(u, type & 15, type < FIXED_ARRAY);
    } else if (type < NIL) {
        unpack_string(u, type & 31);
    } else if (type == NIL) {
        lua_pushnil(L);
    } else if (type == FALSE || type == TRUE) {
        lua_pushboolean(L, type == TRUE);
    } else if (type == FLOAT_32) {
        lua_pushnumber(L, (float_bits){.bits = (uint32_t)take_number(u, 4)}.value);
    } else if (type == FLOAT_64) {
        lua_pushnumber(L, (double_bits){.bits = take_number(u, 8)}.value);
    } else if (type >= UNSIGNED_8 && type < SIGNED_8) {
        // As in Redis, a number from 2^63 on becomes negative.
        lua_pushnumber(L, (double)(int64_t)take_number(u, 1 << (type - UNSIGNED_8)));
    } else if (type >= SIGNED_8 && type < SIGNED_8 + 4) {
        int size = 1 << (type - SIGNED_8);
        lua_pushnumber(L, (double)extend_sign(take_number(u, size), (size_t)size));
    } else if (type >= STRING_8 && type < ARRAY_16) {
        unpack_string(u, take_number(u, 1 << (type - STRING_8)));
    } else if (type >= ARRAY_16) {
        unpack_table(u, take_number(u, 2 << (type & 1)), type >= MAP_16);
    } else {
        luaL_error(L, "Bad data format in input.");
    }
}

// Returns the offset behind the values, or -1 at the end, and then the values. Without a limit
// and an offset it returns only the values, and all of them.
static int unpack_values(lua_State *L, lua_Integer limit, lua_Integer offset) {
    size_t length;
    const char *bytes = luaL_checklstring(L, 1, &length);
    if (offset < 0 || limit < 0) {
        return luaL_error(
            L, "Invalid request to unpack with offset of %d and limit of %d.", (int)offset,
            (int)length);
    }
    if ((size_t)offset > length) {
        return luaL_error(
            L, "Start offset %d greater than input length %d.", (int)offset, (int)length);
    }
    bool wants_all = limit == 0 && offset == 0;
    unpacker u = {L, sandbox_of(L), bytes + offset, length - (size_t)offset};
    int count = 0;
    for (; u.left > 0 && (wants_all || count < limit); count++) unpack_value(&u);
    if (wants_all) return count;
    lua_pushinteger(L, u.left == 0 ? -1 : u.next - bytes);
    lua_insert(L, -count - 1);
    return count + 1;
}

static int unpack(lua_State *L) { return unpack_values(L, 0, 0); }

static int unpack_one(lua_State *L) { return unpack_values(L, 1, luaL_optinteger(L, 2, 0)); }

static int unpack_limit(lua_State *L) {
    lua_Integer limit = luaL_checkinteger(L, 2);
    return unpack_values(L, limit, luaL_optinteger(L, 3, 0));
}

void push_cmsgpack(lua_State *L) {
    static const luaL_Reg functions[] = {
        {"pack", pack},
        {"unpack", unpack},
        {"unpack_one", unpack_one},
        {"unpack_limit", unpack_limit},
        {NULL, NULL},
    };
    lua_newtable(L);
    luaL_register(L, NULL, functions);
    set_text(L, "_NAME", "cmsgpack");
    set_text(L, "_VERSION", "lua-cmsgpack 0.4.0");
}
