// `redis.register_function`, with positional or named arguments.
#include <ctype.h>
#include <strings.h>

#include "sandbox.h"

// Both forms bring their arguments to these places of the stack.
enum { NAME = 1, CALLBACK, DESCRIPTION, NAMED_ARGUMENTS };

// The host keeps names and descriptions outside of the memory limit. Each function counts with
// this many bytes more, and a library may register as many bytes as its source may have.
enum { FUNCTION_OVERHEAD = 256 };

static ember_lua_bytes bytes_at(lua_State *L, int index) {
    size_t count;
    const char *base = lua_tolstring(L, index, &count);
    return (ember_lua_bytes){base, (long)count};
}

static void require(lua_State *L, bool condition, const char *message) {
    if (!condition) raise_error(L, lua_pushfstring(L, "ERR %s", message));
}

static long read_flags(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    long flags = 0;
    for (int index = 1;; index++) {
        charge(sandbox, 50);
        lua_rawgeti(L, -1, index);
        if (lua_isnil(L, -1)) break;
        ember_lua_bytes name = bytes_at(L, -1);
        long flag = name.base && name.count < 64 ? sandbox->host.flag(name) : 0;
        require(L, flag != 0, "unknown flag given");
        flags |= flag;
        lua_pop(L, 1);
    }
    lua_pop(L, 1);
    return flags;
}

// Pops the value of the named argument. Returns flags if it has any.
static long read_named_argument(lua_State *L, const char *key) {
    long flags = 0;
    if (!strcasecmp(key, "function_name")) {
        require(
            L, lua_isstring(L, -1),
            "function_name argument given to redis.register_function must be a string");
        lua_replace(L, NAME);
    } else if (!strcasecmp(key, "description")) {
        require(
            L, lua_isstring(L, -1),
            "description argument given to redis.register_function must be a string");
        lua_replace(L, DESCRIPTION);
    } else if (!strcasecmp(key, "callback")) {
        require(
            L, lua_isfunction(L, -1),
            "callback argument given to redis.register_function must be a function");
        lua_replace(L, CALLBACK);
    } else {
        require(L, !strcasecmp(key, "flags"), "unknown argument given to redis.register_function");
        require(
            L, lua_istable(L, -1),
            "flags argument to redis.register_function must be a table representing function "
            "flags");
        flags = read_flags(L);
        lua_pop(L, 1);
    }
    return flags;
}

static long read_named_arguments(lua_State *L) {
    require(
        L, lua_istable(L, 1),
        "calling redis.register_function with a single argument is only applicable to Lua table "
        "(representing named arguments).");
    for (int place = NAME; place < NAMED_ARGUMENTS; place++) {
        lua_pushnil(L);
        lua_insert(L, 1);
    }
    long flags = 0;
    for (lua_pushnil(L); lua_next(L, NAMED_ARGUMENTS);) {
        require(
            L, lua_isstring(L, -2),
            "named argument key given to redis.register_function is not a string");
        charge(sandbox_of(L), 10);
        flags |= read_named_argument(L, lua_tostring(L, -2));
    }
    require(L, !lua_isnil(L, NAME), "redis.register_function must get a function name argument");
    require(L, !lua_isnil(L, CALLBACK), "redis.register_function must get a callback argument");
    return flags;
}

static void read_positional_arguments(lua_State *L) {
    require(L, lua_isstring(L, NAME), "first argument to redis.register_function must be a string");
    require(
        L, lua_isfunction(L, CALLBACK),
        "second argument to redis.register_function must be a function");
    lua_pushnil(L);
}

static void claim_name(lua_State *L) {
    size_t count;
    const char *name = lua_tolstring(L, NAME, &count);
    size_t valid = 0;
    while (isalnum((uint8_t)name[valid]) || name[valid] == '_') valid++;
    require(
        L, count > 0 && valid == count,
        "Library names can only contain letters, numbers, or underscores(_) and must be at least "
        "one character long");
    lua_rawgeti(L, LUA_REGISTRYINDEX, SLOT_REGISTERED);
    lua_getfield(L, -1, name);
    require(L, lua_isnil(L, -1), "Function already exists in the library");
    lua_pushboolean(L, true);
    lua_setfield(L, -3, name);
}

int register_function(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    int count = lua_gettop(L);
    require(
        L, sandbox->is_loading,
        "redis.register_function can only be called on FUNCTION LOAD command");
    require(L, count == 1 || count == 2, "wrong number of arguments to redis.register_function");
    long flags = 0;
    if (count == 1) {
        flags = read_named_arguments(L);
    } else {
        read_positional_arguments(L);
    }
    claim_name(L);
    ember_lua_bytes name = bytes_at(L, NAME), description = bytes_at(L, DESCRIPTION);
    sandbox->registered_bytes += (size_t)(name.count + description.count) + FUNCTION_OVERHEAD;
    require(
        L, sandbox->registered_bytes <= EMBER_LUA_SOURCE_LIMIT,
        "The library registers too many functions, or too long descriptions");
    lua_pushvalue(L, CALLBACK);
    int function = luaL_ref(L, LUA_REGISTRYINDEX);
    sandbox->host.registered(sandbox->host.context, name, description, flags, function);
    return 0;
}
