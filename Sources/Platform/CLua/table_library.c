// Guards for Lua's `table` library. A table with 30 entries can have a length of a billion, so
// every loop over a length is charged.
#include "sandbox.h"

static int length_of_first(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    return (int)lua_objlen(L, 1);
}

static void move_element(lua_State *L, ember_lua *sandbox, int64_t from, int64_t to) {
    charge(sandbox, 2);
    lua_rawgeti(L, 1, (int)from);
    lua_rawseti(L, 1, (int)to);
}

static int insert(lua_State *L) {
    int64_t end = (int64_t)length_of_first(L) + 1, position = end;
    check_writable(L, 1);
    if (lua_gettop(L) == 3) {
        ember_lua *sandbox = sandbox_of(L);
        position = luaL_checkint(L, 2);
        for (int64_t to = end; to > position; to--) move_element(L, sandbox, to - 1, to);
    } else if (lua_gettop(L) != 2) {
        return luaL_error(L, "wrong number of arguments to 'insert'");
    }
    lua_rawseti(L, 1, (int)position);
    return 0;
}

static int remove_element(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    int last = length_of_first(L), position = luaL_optint(L, 2, last);
    if (position < 1 || position > last) return 0;
    lua_rawgeti(L, 1, position);
    for (int to = position; to < last; to++) move_element(L, sandbox, to + 1, to);
    lua_pushnil(L);
    lua_rawseti(L, 1, last);
    return 1;
}

static int concat(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count, separator_count;
    const char *separator = luaL_optlstring(L, 2, "", &separator_count);
    int length = length_of_first(L), first = luaL_optint(L, 3, 1), last = luaL_optint(L, 4, length);
    for (int64_t index = first; index <= last; index++) {
        lua_rawgeti(L, 1, (int)index);
        if (lua_type(L, -1) == LUA_TNUMBER) {
            append_number(sandbox, &sandbox->scratch, lua_tonumber(L, -1), 14);
        } else if (lua_type(L, -1) == LUA_TSTRING) {
            append(sandbox, &sandbox->scratch, lua_tostring(L, -1), lua_objlen(L, -1));
        } else {
            return luaL_error(
                L, "invalid value (%s) at index %d in table for 'concat'", luaL_typename(L, -1),
                (int)index);
        }
        lua_pop(L, 1);
        if (index < last) append(sandbox, &sandbox->scratch, separator, separator_count);
        charge(sandbox, 4);
    }
    push_scratch(L, mark);
    return 1;
}

static void charge_instruction(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    charge(sandbox, (size_t)sandbox->weight);
}

static int call_charged(lua_State *L) {
    charge_instruction(L);
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, lua_gettop(L) - 1, 1);
    return 1;
}

// The second argument is called for each element. The hook sees it only if it is Lua code.
static int charge_callback(lua_State *L) {
    if (lua_iscfunction(L, 2)) {
        lua_settop(L, 2);
        lua_pushcclosure(L, call_charged, 1);
    }
    return call_original(L);
}

static int is_less(lua_State *L) {
    charge_instruction(L);
    lua_pushboolean(L, lua_lessthan(L, 1, 2));
    return 1;
}

// Lua's own algorithm stays, because it decides the order of equal elements.
static int sort(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    if (!lua_isnoneornil(L, 2)) return charge_callback(L);
    lua_settop(L, 1);
    lua_pushcfunction(L, is_less);
    return call_original(L);
}

void guard_table(lua_State *L) {
    static const luaL_Reg replacements[] = {
        {"concat", concat},
        {"insert", insert},
        {"remove", remove_element},
        {NULL, NULL},
    };
    luaL_register(L, NULL, replacements);
    wrap_function(L, "sort", sort);
    wrap_function(L, "foreach", charge_callback);
    wrap_function(L, "foreachi", charge_callback);
}
