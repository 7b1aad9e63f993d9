// The `cjson` library: its settings and its encoder. It behaves as Lua CJSON 2.1.0.
//
// Debian's build allocates outside of the memory limit, cannot be stopped, and counts its buffers
// in `int` (CVE-2022-24834). No guard around it could fix that.
#include <limits.h>
#include <math.h>

#include "sandbox.h"

// The values of `encodes_invalid_numbers`.
enum { REFUSE_INVALID, WRITE_INVALID, NULL_FOR_INVALID };

const json_settings json_defaults = {
    .sparse_ratio = 2,
    .sparse_safe_length = 10,
    .encode_depth_limit = 1000,
    .decode_depth_limit = 1000,
    .precision = 14,
    .keeps_buffer = true,
    .encodes_invalid_numbers = REFUSE_INVALID,
    .decodes_invalid_numbers = true,
};

// Encoding

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const json_settings *settings;
    int depth;
} encoder;

static void encode_value(encoder *e);

static void put(encoder *e, const char *text) {
    append_text(e->sandbox, &e->sandbox->scratch, text);
}

static void refuse(encoder *e, int index, const char *reason) {
    luaL_error(e->L, "Cannot serialise %s: %s", luaL_typename(e->L, index), reason);
}

static bool needs_escape(uint8_t byte) {
    return byte < 0x20 || byte == '"' || byte == '\\' || byte == '/' || byte == 0x7F;
}

static void encode_escape(encoder *e, uint8_t byte) {
    static const char bytes[] = "\"\\/\b\t\n\f\r", letters[] = "\"\\/btnfr";
    static const char digits[] = "0123456789abcdef";
    const char *known = memchr(bytes, byte, sizeof bytes - 1);
    if (known) {
        put(e, (char[]){'\\', letters[known - bytes], 0});
    } else {
        put(e, (char[]){'\\', 'u', '0', '0', digits[byte >> 4], digits[byte & 15], 0});
    }
}

static void encode_string(encoder *e, int index) {
    size_t count;
    const char *next = lua_tolstring(e->L, index, &count), *end = next + count;
    put(e, "\"");
    while (next < end) {
        const char *start = next;
        while (next < end && !needs_escape((uint8_t)*next)) next++;
        append(e->sandbox, &e->sandbox->scratch, start, (size_t)(next - start));
        charge(e->sandbox, 2 + (size_t)(next - start) / 4);
        if (next < end) encode_escape(e, (uint8_t)*next++);
    }
    put(e, "\"");
}

static void encode_number(encoder *e, int index) {
    double value = lua_tonumber(e->L, index);
    int policy = isfinite(value) ? WRITE_INVALID : e->settings->encodes_invalid_numbers;
    if (policy == REFUSE_INVALID) {
        refuse(e, index, "must not be NaN or Inf");
    } else if (policy == NULL_FOR_INVALID) {
        put(e, "null");
    } else if (isnan(value)) {
        put(e, "nan");
    } else {
        append_number(e->sandbox, &e->sandbox->scratch, value, e->settings->precision);
    }
}

// Returns the highest index of the top table, or 0 if it is written as an object.
static int array_length(encoder *e) {
    lua_State *L = e->L;
    double highest = 0, count = 0;
    for (lua_pushnil(L); lua_next(L, -2); lua_pop(L, 1), count++) {
        double key = lua_type(L, -2) == LUA_TNUMBER ? lua_tonumber(L, -2) : 0;
        if (key < 1 || key > INT_MAX || key != floor(key)) {
            lua_pop(L, 2);
            return 0;
        }
        if (key > highest) highest = key;
        charge(e->sandbox, 2);
    }
    const json_settings *settings = e->settings;
    bool is_sparse = settings->sparse_ratio > 0 && highest > count * settings->sparse_ratio
        && highest > settings->sparse_safe_length;
    if (is_sparse && !settings->converts_sparse_arrays) refuse(e, -1, "excessively sparse array");
    return is_sparse ? 0 : (int)highest;
}

static void encode_array(encoder *e, int length) {
    for (int index = 0; index < length; index++) {
        put(e, index == 0 ? "[" : ",");
        lua_rawgeti(e->L, -1, index + 1);
        encode_value(e);
    }
    put(e, "]");
}

static void encode_object(encoder *e) {
    put(e, "{");
    lua_pushnil(e->L);
    for (bool is_first = true; lua_next(e->L, -2); is_first = false) {
        if (!is_first) put(e, ",");
        if (lua_type(e->L, -2) == LUA_TSTRING) {
            encode_string(e, -2);
        } else if (lua_type(e->L, -2) == LUA_TNUMBER) {
            put(e, "\"");
            encode_number(e, -2);
            put(e, "\"");
        } else {
            refuse(e, -2, "table key must be a number or string");
        }
        put(e, ":");
        encode_value(e);
    }
    put(e, "}");
}

static void encode_table(encoder *e) {
    // Lua's stack bounds the recursion, whatever the setting says.
    if (++e->depth > e->settings->encode_depth_limit || !lua_checkstack(e->L, 3)) {
        luaL_error(e->L, "Cannot serialise, excessive nesting (%d)", e->depth);
    }
    charge(e->sandbox, (size_t)e->sandbox->weight);
    int length = array_length(e);
    if (length > 0) {
        encode_array(e, length);
    } else {
        encode_object(e);
    }
    e->depth--;
}

// Pops the value.
static void encode_value(encoder *e) {
    charge(e->sandbox, 4);
    switch (lua_type(e->L, -1)) {
    case LUA_TSTRING: encode_string(e, -1); break;
    case LUA_TNUMBER: encode_number(e, -1); break;
    case LUA_TBOOLEAN: put(e, lua_toboolean(e->L, -1) ? "true" : "false"); break;
    case LUA_TTABLE: encode_table(e); break;
    // `cjson.null` is the only light userdata that a script can have.
    case LUA_TLIGHTUSERDATA:
    case LUA_TNIL: put(e, "null"); break;
    default: refuse(e, -1, "type not supported");
    }
    lua_pop(e->L, 1);
}

static int encode(lua_State *L) {
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    encoder e = {L, sandbox_of(L), lua_touserdata(L, lua_upvalueindex(1)), 0};
    size_t mark = e.sandbox->scratch.count;
    encode_value(&e);
    push_scratch(L, mark);
    return 1;
}

// Settings. Each function changes those for which it gets an argument, and returns all of its own.

static json_settings *settings_for(lua_State *L, int argument_count) {
    luaL_argcheck(
        L, lua_gettop(L) <= argument_count, argument_count + 1, "found too many arguments");
    lua_settop(L, argument_count);
    return lua_touserdata(L, lua_upvalueindex(1));
}

static int update_integer(lua_State *L, int index, int *setting, int least, int most) {
    if (!lua_isnil(L, index)) {
        int value = luaL_checkint(L, index);
        if (value < least || value > most) {
            luaL_argerror(
                L, 1, lua_pushfstring(L, "expected integer between %d and %d", least, most));
        }
        *setting = value;
    }
    lua_pushinteger(L, *setting);
    return 1;
}

static int update_switch(lua_State *L, int *setting, bool allows_null) {
    const char *const names[] = {"off", "on", allows_null ? "null" : NULL, NULL};
    if (lua_isboolean(L, 1)) {
        *setting = lua_toboolean(L, 1);
    } else if (!lua_isnil(L, 1)) {
        *setting = luaL_checkoption(L, 1, NULL, names);
    }
    if (*setting == NULL_FOR_INVALID) {
        lua_pushliteral(L, "null");
    } else {
        lua_pushboolean(L, *setting);
    }
    return 1;
}

static int encode_sparse_array(lua_State *L) {
    json_settings *settings = settings_for(L, 3);
    update_switch(L, &settings->converts_sparse_arrays, false);
    update_integer(L, 2, &settings->sparse_ratio, 0, INT_MAX);
    update_integer(L, 3, &settings->sparse_safe_length, 0, INT_MAX);
    return 3;
}

static int encode_max_depth(lua_State *L) {
    return update_integer(L, 1, &settings_for(L, 1)->encode_depth_limit, 1, INT_MAX);
}

static int decode_max_depth(lua_State *L) {
    return update_integer(L, 1, &settings_for(L, 1)->decode_depth_limit, 1, INT_MAX);
}

static int encode_number_precision(lua_State *L) {
    return update_integer(L, 1, &settings_for(L, 1)->precision, 1, 14);
}

static int encode_keep_buffer(lua_State *L) {
    return update_switch(L, &settings_for(L, 1)->keeps_buffer, false);
}

static int encode_invalid_numbers(lua_State *L) {
    return update_switch(L, &settings_for(L, 1)->encodes_invalid_numbers, true);
}

static int decode_invalid_numbers(lua_State *L) {
    return update_switch(L, &settings_for(L, 1)->decodes_invalid_numbers, false);
}

static int new_library(lua_State *L);

// Replaces the settings on top of the stack by a library whose functions use them.
static void make_library(lua_State *L) {
    static const luaL_Reg functions[] = {
        {"encode", encode},
        {"decode", json_decode},
        {"encode_sparse_array", encode_sparse_array},
        {"encode_max_depth", encode_max_depth},
        {"decode_max_depth", decode_max_depth},
        {"encode_number_precision", encode_number_precision},
        {"encode_keep_buffer", encode_keep_buffer},
        {"encode_invalid_numbers", encode_invalid_numbers},
        {"decode_invalid_numbers", decode_invalid_numbers},
        {"new", new_library},
        {NULL, NULL},
    };
    lua_newtable(L);
    lua_insert(L, -2);
    luaI_openlib(L, NULL, functions, 1);
    lua_pushlightuserdata(L, NULL);
    lua_setfield(L, -2, "null");
    set_text(L, "_NAME", "cjson");
    set_text(L, "_VERSION", "2.1.0");
}

static int new_library(lua_State *L) {
    *(json_settings *)lua_newuserdata(L, sizeof json_defaults) = json_defaults;
    make_library(L);
    return 1;
}

void push_cjson(lua_State *L) {
    lua_pushlightuserdata(L, &sandbox_of(L)->json);
    make_library(L);
}
