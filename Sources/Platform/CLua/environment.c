// The globals of scripts: which names exist, and how they are kept read-only.
//
// Redis patches Lua to get read-only tables. Here a script sees an empty proxy, whose metatable
// reads from the real table and refuses writes. The real table is never given to a script.
#include <lua5.1/lualib.h>

#include "sandbox.h"

// Debian's lua-bitop.
int luaopen_bit(lua_State *L);

// Nothing else of Lua's base library is visible. That leaves out files, `getfenv` and `setfenv`
// (CVE-2025-46818), and `newproxy`, which gives finalizers (CVE-2024-46981). The libraries
// `package` (CVE-2022-0543), `io`, `os` and `debug` are never opened; our `os` has only `clock`.
static const char *const base_names[] = {
    "_VERSION", "assert", "collectgarbage", "error", "gcinfo", "getmetatable", "ipairs", "load",
    "loadstring", "next", "pairs", "pcall", "rawequal", "rawget", "rawset", "select",
    "setmetatable", "tonumber", "tostring", "type", "unpack", "xpcall", NULL,
};

static const char *const interned_names[SLOT_END] = {
    [NAME_KEYS] = "KEYS",
    [NAME_ARGV] = "ARGV",
    [NAME_ERR] = "err",
    [NAME_OK] = "ok",
    [NAME_DOUBLE] = "double",
    [NAME_BIG_NUMBER] = "big_number",
    [NAME_VERBATIM] = "verbatim_string",
    [NAME_FORMAT] = "format",
    [NAME_STRING] = "string",
    [NAME_MAP] = "map",
    [NAME_SET] = "set",
    [NAME_IS_COMMAND_ERROR] = "ignore_error_stats_update",
    [NAME_STACK_OVERFLOW] = "C stack overflow",
    [NAME_NOT_SUSPENDED] = "cannot resume non-suspended coroutine",
    [NAME_HANDLER_FAILED] = "error in error handling",
};

static const char read_only[] = "Attempt to modify a readonly table";

void set_number(lua_State *L, const char *name, double value) {
    lua_pushnumber(L, value);
    lua_setfield(L, -2, name);
}

void set_text(lua_State *L, const char *name, const char *value) {
    lua_pushstring(L, value);
    lua_setfield(L, -2, name);
}

void wrap_function(lua_State *L, const char *name, lua_CFunction guard) {
    lua_getfield(L, -1, name);
    lua_pushcclosure(L, guard, 1);
    lua_setfield(L, -2, name);
}

bool push_proxied(lua_State *L, int index) {
    if (!lua_getmetatable(L, index)) return false;
    lua_rawgeti(L, LUA_REGISTRYINDEX, SLOT_PROXIES);
    lua_pushvalue(L, index);
    lua_rawget(L, -2);
    lua_replace(L, -3);
    bool is_proxy = lua_istable(L, -2);
    lua_pop(L, is_proxy ? 1 : 2);
    return is_proxy;
}

void check_writable(lua_State *L, int index) {
    if (!push_proxied(L, index)) return;
    lua_pushstring(L, read_only);
    lua_error(L);
}

static int refuse_write(lua_State *L) { return luaL_error(L, read_only); }

static int refuse_missing_name(lua_State *L) {
    if (!lua_isstring(L, 2)) {
        return luaL_error(
            L, "Second argument to luaProtectedTableError must be a string or number");
    }
    return luaL_error(
        L, "Script attempted to access nonexistent global variable '%s'", lua_tostring(L, 2));
}

// Makes it an error to read a name that the top table does not have.
static void refuse_missing_names(lua_State *L) {
    lua_createtable(L, 0, 1);
    lua_pushcfunction(L, refuse_missing_name);
    lua_setfield(L, -2, "__index");
    lua_setmetatable(L, -2);
}

// Replaces the top table by its read-only proxy.
static void seal(lua_State *L) {
    int table = lua_gettop(L), proxy = table + 1;
    lua_newtable(L);

    lua_createtable(L, 0, 3);
    lua_pushvalue(L, table);
    lua_setfield(L, -2, "__index");
    lua_pushcfunction(L, refuse_write);
    lua_setfield(L, -2, "__newindex");
    lua_rawgeti(L, LUA_REGISTRYINDEX, SLOT_HIDDEN_METATABLE);
    lua_setfield(L, -2, "__metatable");
    lua_setmetatable(L, proxy);

    lua_rawgeti(L, LUA_REGISTRYINDEX, SLOT_PROXIES);
    lua_pushvalue(L, proxy);
    lua_pushvalue(L, table);
    lua_rawset(L, -3);
    lua_pop(L, 1);
    lua_replace(L, table);
}

void show_globals(lua_State *L, int slot) {
    lua_getmetatable(L, LUA_GLOBALSINDEX);
    lua_rawgeti(L, LUA_REGISTRYINDEX, slot);
    lua_setfield(L, -2, "__index");
    lua_pop(L, 1);
}

static void fill_registry(lua_State *L) {
    // Place 0 is the free list of `luaL_ref`.
    for (int slot = 0; slot < SLOT_END; slot++) {
        if (interned_names[slot]) {
            lua_pushstring(L, interned_names[slot]);
        } else {
            lua_pushinteger(L, 0);
        }
        lua_rawseti(L, LUA_REGISTRYINDEX, slot);
    }
    lua_newtable(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, SLOT_PROXIES);
    lua_newtable(L);
    seal(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, SLOT_HIDDEN_METATABLE);
}

// Pops a library into the table below it.
static void add_library(lua_State *L, const char *name) {
    seal(L);
    lua_setfield(L, -2, name);
}

static void open_library(lua_State *L, lua_CFunction open) {
    lua_pushcfunction(L, open);
    lua_call(L, 0, 0);
}

static void add_guarded_library(lua_State *L, const char *name, void (*guard)(lua_State *)) {
    lua_getglobal(L, name);
    guard(L);
    add_library(L, name);
}

static int read_clock(lua_State *L) {
    ember_lua_host *host = &sandbox_of(L)->host;
    lua_pushnumber(L, host->clock(host->context));
    return 1;
}

static void push_globals(lua_State *L) {
    const lua_CFunction openers[] = {
        luaopen_base, luaopen_table, luaopen_string, luaopen_math, luaopen_bit};
    for (size_t index = 0; index < sizeof openers / sizeof *openers; index++) {
        open_library(L, openers[index]);
    }
    lua_createtable(L, 0, 64);
    for (const char *const *name = base_names; *name; name++) {
        lua_getglobal(L, *name);
        lua_setfield(L, -2, *name);
    }
    guard_base(L);
    add_guarded_library(L, "coroutine", guard_coroutine);
    add_guarded_library(L, "table", guard_table);
    add_guarded_library(L, "string", guard_string);
    add_guarded_library(L, "math", guard_math);
    add_guarded_library(L, "bit", guard_bit);
    push_redis(L);
    add_library(L, "redis");
    push_cjson(L);
    add_library(L, "cjson");
    push_cmsgpack(L);
    add_library(L, "cmsgpack");
    push_struct(L);
    add_library(L, "struct");
    lua_createtable(L, 0, 1);
    lua_pushcfunction(L, read_clock);
    lua_setfield(L, -2, "clock");
    add_library(L, "os");
}

// The metatable of strings leads to the real `string` table, so scripts get a read-only copy.
static void hide_string_metatable(lua_State *L, int globals) {
    lua_pushliteral(L, "");
    lua_getmetatable(L, -1);
    lua_createtable(L, 0, 1);
    lua_getfield(L, globals, "string");
    lua_setfield(L, -2, "__index");
    add_library(L, "__metatable");
    lua_pop(L, 2);
}

int open_environment(lua_State *L) {
    fill_registry(L);

    push_globals(L);
    int globals = lua_gettop(L);
    hide_string_metatable(L, globals);
    lua_pushvalue(L, globals);
    seal(L);
    lua_pushvalue(L, -1);
    lua_setfield(L, globals, "_G");
    lua_replace(L, LUA_GLOBALSINDEX);
    refuse_missing_names(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, SLOT_GLOBALS);

    lua_newtable(L);
    push_loading_redis(L);
    refuse_missing_names(L);
    add_library(L, "redis");
    refuse_missing_names(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, SLOT_LOAD_GLOBALS);

    // This drops the tables of Lua's own globals.
    lua_pushnil(L);
    lua_setfield(L, LUA_REGISTRYINDEX, "_LOADED");
    return 0;
}
