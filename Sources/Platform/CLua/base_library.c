// Guards for Lua's base library and its coroutines.
#include "sandbox.h"

// Compiling

typedef struct {
    const char *next;
    size_t left;
    bool has_started;
} source_reader;

// Some sources take quadratic time to compile, so the compiler gets small pieces.
static const char *read_source(lua_State *L, void *context, size_t *count) {
    source_reader *reader = context;
    if (!reader->has_started) {
        // Lua recognizes bytecode by its first byte. After a space it can only be text.
        reader->has_started = true;
        *count = 1;
        return " ";
    }
    *count = reader->left < 1024 ? reader->left : 1024;
    if (*count == 0) return NULL;
    charge(sandbox_of(L), *count);
    reader->next += *count;
    reader->left -= *count;
    return reader->next - *count;
}

bool compile_text(lua_State *L, const char *source, size_t count, const char *name) {
    if (count > EMBER_LUA_SOURCE_LIMIT) {
        lua_pushfstring(L, "the source is longer than %d bytes", EMBER_LUA_SOURCE_LIMIT);
        return false;
    }
    ember_lua *sandbox = sandbox_of(L);
    source_reader reader = {source, count, false};
    // The parser does not protect its copy of the name from the collector (CVE-2025-49844).
    // Equal strings are one object, so this one does.
    lua_pushstring(L, name);
    int failure = lua_load(L, read_source, &reader, name);
    resume_after(sandbox, sandbox->scratch.count);
    lua_remove(L, -2);
    return !failure;
}

static int return_compiled(lua_State *L, int source, const char *name) {
    if (compile_text(L, lua_tostring(L, source), lua_objlen(L, source), name)) return 1;
    lua_pushnil(L);
    lua_insert(L, -2);
    return 2;
}

static int load_string(lua_State *L) {
    const char *source = luaL_checkstring(L, 1);
    return return_compiled(L, 1, luaL_optstring(L, 2, source));
}

// Calls a reader until it has no more pieces, and returns them as one string.
static int join_pieces(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    while (sandbox->scratch.count - mark <= EMBER_LUA_SOURCE_LIMIT) {
        charge(sandbox, (size_t)sandbox->weight);
        lua_pushvalue(L, 1);
        lua_call(L, 0, 1);
        if (lua_isnil(L, -1)) break;
        size_t count;
        const char *piece = lua_tolstring(L, -1, &count);
        if (!piece) return luaL_error(L, "reader function must return a string");
        if (count == 0) break;
        append(sandbox, &sandbox->scratch, piece, count);
        lua_pop(L, 1);
    }
    push_scratch(L, mark);
    return 1;
}

// The reader ends before the parser starts, so no code of a script runs inside the parser.
static int load_pieces(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    const char *name = luaL_optstring(L, 2, "=(load)");
    luaL_checktype(L, 1, LUA_TFUNCTION);
    lua_pushnil(L);
    lua_pushcfunction(L, join_pieces);
    lua_pushvalue(L, 1);
    int failure = lua_pcall(L, 1, 1, 0);
    resume_after(sandbox, mark);
    return failure ? 2 : return_compiled(L, lua_gettop(L), name);
}

// Catching errors

// As in Redis 7.0, the error of a command is returned as its text.
static int protected_call(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    luaL_checkany(L, 1);
    int failure = lua_pcall(L, lua_gettop(L) - 1, LUA_MULTRET, 0);
    resume_after(sandbox, mark);
    if (failure && lua_istable(L, 1)) {
        push_field(L, 1, NAME_ERR);
        lua_remove(L, lua_isstring(L, 2) ? 1 : 2);
    }
    luaL_checkstack(L, 1, "too many results");
    lua_pushboolean(L, !failure);
    lua_insert(L, 1);
    return lua_gettop(L);
}

// Lua turns the hook off while the hook raises, so nothing could end a handler that ran then.
static int call_handler_unless_stopped(lua_State *L) {
    if (sandbox_of(L)->stop) return 1;
    lua_pushvalue(L, lua_upvalueindex(1));
    lua_insert(L, 1);
    lua_call(L, 1, 1);
    return 1;
}

static int protected_call_with_handler(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    luaL_checkany(L, 2);
    lua_settop(L, 2);
    lua_pushcclosure(L, call_handler_unless_stopped, 1);
    int count = call_original(L);
    resume_after(sandbox, mark);
    return count;
}

// Read-only tables

static int write_unless_read_only(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    check_writable(L, 1);
    return call_original(L);
}

static int read_through_proxy(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    if (push_proxied(L, 1)) lua_replace(L, 1);
    return call_original(L);
}

// Its upvalues are Lua's own `next`, and the slower one that reads through a proxy.
static int pairs(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    lua_pushvalue(L, lua_upvalueindex(push_proxied(L, 1) ? 2 : 1));
    lua_pushvalue(L, 1);
    lua_pushnil(L);
    return 3;
}

// Others

// Lua's own `unpack` overflows when it counts the range (CVE-2025-46817).
static int unpack(lua_State *L) {
    luaL_checktype(L, 1, LUA_TTABLE);
    int64_t first = luaL_optint(L, 2, 1);
    int64_t last = lua_isnoneornil(L, 3) ? (int)lua_objlen(L, 1) : luaL_checkint(L, 3);
    if (first > last) return 0;
    int64_t count = last - first + 1;
    if (count > LUAI_MAXCSTACK || !lua_checkstack(L, (int)count)) {
        return luaL_error(L, "too many results to unpack");
    }
    charge(sandbox_of(L), (size_t)count);
    for (int64_t index = first; index <= last; index++) {
        lua_pushnumber(L, (double)index);
        lua_rawget(L, 1);
    }
    return (int)count;
}

// Scripts convert most of their arguments, and Lua's own function calls `strtod` twice for each.
static int to_number(lua_State *L) {
    if (lua_gettop(L) != 1 || lua_type(L, 1) != LUA_TSTRING) return call_original(L);
    size_t count;
    const char *digits = lua_tolstring(L, 1, &count);
    charge(sandbox_of(L), count / 4);
    if (count == 0 || count > 15) return call_original(L);
    int64_t value = 0;
    for (size_t index = 0; index < count; index++) {
        if (digits[index] < '0' || digits[index] > '9') return call_original(L);
        value = value * 10 + (digits[index] - '0');
    }
    lua_pushnumber(L, (double)value);
    return 1;
}

// The settings of the collector would outlive the script, and could make each instruction
// collect everything. So a script cannot change them.
static int collect_garbage(lua_State *L) {
    const char *option = luaL_optstring(L, 1, "collect");
    if (!strcmp(option, "stop") || !strcmp(option, "restart")) {
        lua_pushinteger(L, 0);
    } else if (!strcmp(option, "setpause") || !strcmp(option, "setstepmul")) {
        lua_pushinteger(L, LUAI_GCPAUSE);
    } else {
        poll_host(sandbox_of(L));
        return call_original(L);
    }
    return 1;
}

void guard_base(lua_State *L) {
    static const luaL_Reg replacements[] = {
        {"load", load_pieces},
        {"loadstring", load_string},
        {"pcall", protected_call},
        {"unpack", unpack},
        {NULL, NULL},
    };
    luaL_register(L, NULL, replacements);
    wrap_function(L, "xpcall", protected_call_with_handler);
    wrap_function(L, "rawset", write_unless_read_only);
    wrap_function(L, "setmetatable", write_unless_read_only);
    wrap_function(L, "rawget", read_through_proxy);
    wrap_function(L, "tonumber", to_number);
    wrap_function(L, "collectgarbage", collect_garbage);

    int library = lua_gettop(L);
    lua_getfield(L, library, "next");
    lua_pushvalue(L, -1);
    lua_pushcclosure(L, read_through_proxy, 1);
    lua_pushvalue(L, -1);
    lua_setfield(L, library, "next");
    lua_pushcclosure(L, pairs, 2);
    lua_setfield(L, library, "pairs");
}

// Coroutines

// Returns the state of a coroutine that cannot be resumed, and null for a suspended one.
static const char *obstacle(lua_State *L, lua_State *coroutine) {
    lua_Debug frame;
    if (coroutine == L) return "running";
    if (lua_status(coroutine) == LUA_YIELD) return NULL;
    if (lua_status(coroutine) != 0) return "dead";
    if (lua_getstack(coroutine, 0, &frame)) return "normal";
    return lua_gettop(coroutine) == 0 ? "dead" : NULL;
}

// Passes the top `count` values. Returns the number of results, or pushes an error and returns -1.
static int transfer(lua_State *L, lua_State *coroutine, int count) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count;
    const char *state = obstacle(L, coroutine);
    if (state) {
        lua_pushfstring(L, "cannot resume %s coroutine", state);
        return -1;
    }
    // Each coroutine counts its own instructions, so many short ones would never reach the hook.
    poll_host(sandbox);
    // An error in a coroutine that is not running would end the process.
    sandbox->enforces_limit = false;
    bool has_room = lua_checkstack(coroutine, count);
    sandbox->enforces_limit = true;
    if (sandbox->used > sandbox->memory_limit) raise_memory_limit(sandbox);
    if (!has_room) return luaL_error(L, "too many arguments to resume");

    lua_xmove(L, coroutine, count);
    lua_setlevel(L, coroutine);
    arm_hook(sandbox, coroutine);
    int status = lua_resume(coroutine, count);
    arm_hook(sandbox, L);
    resume_after(sandbox, mark);

    bool has_failed = status != 0 && status != LUA_YIELD;
    count = has_failed ? 1 : lua_gettop(coroutine);
    if (!lua_checkstack(L, count + 1)) return luaL_error(L, "too many results to resume");
    lua_xmove(coroutine, L, count);
    return has_failed ? -1 : count;
}

static int resume(lua_State *L) {
    lua_State *coroutine = lua_tothread(L, 1);
    luaL_argcheck(L, coroutine, 1, "coroutine expected");
    int count = transfer(L, coroutine, lua_gettop(L) - 1);
    lua_pushboolean(L, count >= 0);
    if (count < 0) count = 1;
    lua_insert(L, -count - 1);
    return count + 1;
}

static int resume_wrapped(lua_State *L) {
    int count = transfer(L, lua_tothread(L, lua_upvalueindex(1)), lua_gettop(L));
    if (count >= 0) return count;
    if (lua_isstring(L, -1)) {
        luaL_where(L, 1);
        lua_insert(L, -2);
        lua_concat(L, 2);
    }
    return lua_error(L);
}

// Its upvalue is `coroutine.create`.
static int wrap(lua_State *L) {
    call_original(L);
    lua_pushcclosure(L, resume_wrapped, 1);
    return 1;
}

void guard_coroutine(lua_State *L) {
    lua_pushcfunction(L, resume);
    lua_setfield(L, -2, "resume");
    lua_getfield(L, -1, "create");
    lua_pushcclosure(L, wrap, 1);
    lua_setfield(L, -2, "wrap");
}
