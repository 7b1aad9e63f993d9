// The operations of `ember_lua.h`. Each runs under one `lua_pcall`, in `perform`.
#include "sandbox.h"

#include <stdio.h>
#include <stdlib.h>

// These two functions stay on the stack of the main thread.
enum { ERROR_HANDLER = 1, DISPATCHER = 2 };

// A buffer keeps this much between operations.
enum { KEPT_BUFFER = 64 << 10 };
// Lua collects only while it allocates, so an idle state would keep its garbage. An operation
// that leaves more than this is followed by a full collection.
enum { KEPT_GARBAGE = 8 << 20 };
// The text of an error is written outside of the memory limit, so it is cut here.
enum { ERROR_LIMIT = 1 << 20 };

static int dispatch(lua_State *L) { return sandbox_of(L)->operation(L); }

// Notes the innermost line of Lua code.
static void note_error_place(lua_State *L, ember_lua *sandbox) {
    lua_Debug frame;
    int level = 1;
    do {
        if (!lua_getstack(L, level++, &frame)) return;
        lua_getinfo(L, "Sl", &frame);
    } while (frame.what[0] == 'C');
    snprintf(
        sandbox->error_place, sizeof sandbox->error_place, "%.100s:%d", frame.source,
        frame.currentline);
}

// Turns any error into a text that starts with a code. It runs no code of the script.
static int describe_error(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    note_error_place(L, sandbox);
    if (sandbox->stop) return 1;
    if (lua_istable(L, 1)) {
        push_field(L, 1, NAME_IS_COMMAND_ERROR);
        if (lua_toboolean(L, -1)) sandbox->status = EMBER_LUA_COMMAND_ERROR;
        push_field(L, 1, NAME_ERR);
        if (!lua_tostring(L, -1)) lua_pushliteral(L, "ERR unknown error");
    } else if (lua_isboolean(L, 1)) {
        lua_pushstring(L, lua_toboolean(L, 1) ? "ERR true" : "ERR false");
    } else {
        lua_pushfstring(L, "ERR %s", lua_isstring(L, 1) ? lua_tostring(L, 1) : luaL_typename(L, 1));
    }
    return 1;
}

static int collect(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    // Each cycle halves Lua's own buffers and stacks.
    size_t before;
    do {
        before = sandbox->used;
        lua_gc(L, LUA_GCCOLLECT, 0);
    } while (sandbox->used < before - before / 8);
    sandbox->used_after_collection = sandbox->used;
    return 0;
}

static void tidy_up(ember_lua *sandbox) {
    lua_settop(sandbox->main, DISPATCHER);
    buffer_reset(sandbox, &sandbox->scratch, KEPT_BUFFER);
    buffer_reset(sandbox, &sandbox->ranges, KEPT_BUFFER);
    if (sandbox->used > 2 * sandbox->used_after_collection + KEPT_GARBAGE
        || sandbox->used > sandbox->memory_limit / 2) {
        lua_cpcall(sandbox->main, collect, NULL);
        lua_settop(sandbox->main, DISPATCHER);
    }
}

// Returns Lua's status. After a failure the error is on the stack.
static int perform(ember_lua *sandbox, lua_CFunction operation) {
    buffer_reset(sandbox, &sandbox->output, KEPT_BUFFER);
    sandbox->operation = operation;
    sandbox->status = EMBER_LUA_OK;
    sandbox->stop = NOT_STOPPED;
    sandbox->fuel = POLL_STEPS;
    sandbox->collection_threshold = sandbox->used / 2 + sandbox->memory_limit / 2;
    sandbox->error_place[0] = 0;
    arm_hook(sandbox, sandbox->main);
    lua_pushvalue(sandbox->main, DISPATCHER);
    sandbox->enforces_limit = true;
    thread_sandbox = sandbox;
    int failure = lua_pcall(sandbox->main, 0, 0, ERROR_HANDLER);
    thread_sandbox = NULL;
    sandbox->enforces_limit = false;
    return sandbox->stop ? LUA_ERRRUN : failure;
}

// Replaces the output by the prefix and the error of a failed operation.
static void write_failure(ember_lua *sandbox, int failure, const char *prefix) {
    buffer_reset(sandbox, &sandbox->output, KEPT_BUFFER);
    if (sandbox->stop || sandbox->status == EMBER_LUA_OK) sandbox->status = EMBER_LUA_ERROR;
    append_text(sandbox, &sandbox->output, prefix);
    // Lua does not call the handler for its other failures.
    if (failure != LUA_ERRRUN) append_text(sandbox, &sandbox->output, "ERR ");
    const char *text = sandbox->stop ? sandbox->stop_error : lua_tostring(sandbox->main, -1);
    write_on_one_line(sandbox, text, strnlen(text, ERROR_LIMIT));
}

static ember_lua_result finish(ember_lua *sandbox) {
    if (sandbox->stop) {
        sandbox->status = sandbox->stop == STOPPED_SILENTLY ? EMBER_LUA_ABORTED : EMBER_LUA_STOPPED;
    }
    tidy_up(sandbox);
    return (ember_lua_result){
        sandbox->status, {sandbox->output.base, (long)sandbox->output.count}, sandbox->function};
}

ember_lua *ember_lua_open(ember_lua_host host, long memory_limit, uint64_t seed) {
    ember_lua *sandbox = malloc(sizeof *sandbox);
    if (!sandbox) return NULL;
    *sandbox =
        (ember_lua){.host = host, .memory_limit = (size_t)memory_limit, .random_state = seed};
    lua_State *L = sandbox->main = lua_newstate(allocate, sandbox);
    if (!L || lua_cpcall(L, open_environment, NULL) != 0) {
        ember_lua_close(sandbox);
        return NULL;
    }
    lua_pushcfunction(L, describe_error);
    lua_pushcfunction(L, dispatch);
    return sandbox;
}

void ember_lua_close(ember_lua *sandbox) {
    if (sandbox->main) lua_close(sandbox->main);
    free(sandbox->scratch.base);
    free(sandbox->ranges.base);
    free(sandbox->output.base);
    free(sandbox);
}

// Compiling and loading

// Pushes the compiled source, or writes the compiler's message behind the prefix.
static bool compile_source(lua_State *L, const char *name, const char *prefix) {
    ember_lua *sandbox = sandbox_of(L);
    if (compile_text(L, sandbox->source.base, (size_t)sandbox->source.count, name)) return true;
    const char *message = lua_tostring(L, -1);
    sandbox->status = EMBER_LUA_ERROR;
    append_text(sandbox, &sandbox->output, prefix);
    write_on_one_line(sandbox, message, strnlen(message, ERROR_LIMIT));
    return false;
}

static const char compile_failure[] = "Error compiling script (new function): ";

static int compile_script(lua_State *L) {
    if (compile_source(L, "@user_script", compile_failure)) {
        sandbox_of(L)->function = luaL_ref(L, LUA_REGISTRYINDEX);
    }
    return 0;
}

ember_lua_result ember_lua_compile(ember_lua *sandbox, ember_lua_bytes source) {
    sandbox->source = source;
    sandbox->function = LUA_NOREF;
    int failure = perform(sandbox, compile_script);
    if (failure) {
        write_failure(sandbox, failure, compile_failure);
        ember_lua_release(sandbox, sandbox->function);
    }
    return finish(sandbox);
}

static int load_library(lua_State *L) {
    lua_newtable(L);
    lua_rawseti(L, LUA_REGISTRYINDEX, SLOT_REGISTERED);
    if (compile_source(L, "@user_function", "Error compiling function: ")) lua_call(L, 0, 0);
    return 0;
}

ember_lua_result ember_lua_load(ember_lua *sandbox, ember_lua_bytes source, long step_limit) {
    sandbox->source = source;
    sandbox->steps_left = step_limit;
    sandbox->registered_bytes = 0;
    sandbox->is_loading = true;
    show_globals(sandbox->main, SLOT_LOAD_GLOBALS);
    int failure = perform(sandbox, load_library);
    if (failure) write_failure(sandbox, failure, "Error registering functions: ");
    show_globals(sandbox->main, SLOT_GLOBALS);
    sandbox->is_loading = false;
    return finish(sandbox);
}

// It writes only to places of the registry that exist, so it cannot raise.
void ember_lua_release(ember_lua *sandbox, int function) {
    luaL_unref(sandbox->main, LUA_REGISTRYINDEX, function);
}

// Running

static void push_strings(lua_State *L, const ember_lua_bytes *strings, long count) {
    ember_lua *sandbox = sandbox_of(L);
    lua_createtable(L, (int)count, 0);
    for (int index = 0; index < count; index++) {
        lua_pushlstring(L, strings[index].base, (size_t)strings[index].count);
        lua_rawseti(L, -2, index + 1);
        charge(sandbox, 1);
    }
}

// Pops two values into the globals `KEYS` and `ARGV`.
static void set_script_arguments(lua_State *L) {
    lua_rawgeti(L, LUA_REGISTRYINDEX, SLOT_GLOBALS);
    lua_rawgeti(L, LUA_REGISTRYINDEX, NAME_KEYS);
    lua_pushvalue(L, -4);
    lua_rawset(L, -3);
    lua_rawgeti(L, LUA_REGISTRYINDEX, NAME_ARGV);
    lua_pushvalue(L, -3);
    lua_rawset(L, -3);
    lua_pop(L, 3);
}

static int run(lua_State *L) {
    const ember_lua_invocation *invocation = sandbox_of(L)->invocation;
    lua_rawgeti(L, LUA_REGISTRYINDEX, invocation->function);
    push_strings(L, invocation->arguments, invocation->key_count);
    push_strings(L, invocation->arguments + invocation->key_count, invocation->argument_count);
    if (invocation->is_script) set_script_arguments(L);
    lua_call(L, invocation->is_script ? 0 : 2, 1);
    write_reply(L);
    return 0;
}

static void write_error_reply(ember_lua *sandbox, int failure) {
    buffer *output = &sandbox->output;
    write_failure(sandbox, failure, "-");
    if (sandbox->error_place[0]) {
        ember_lua_bytes name = sandbox->invocation->name;
        append_text(sandbox, output, " script: ");
        write_on_one_line(sandbox, name.base, (size_t)name.count);
        append_text(sandbox, output, ", on ");
        write_on_one_line(sandbox, sandbox->error_place, strlen(sandbox->error_place));
        append_byte(sandbox, output, '.');
    }
    append_text(sandbox, output, "\r\n");
    if (sandbox->stop == STOPPED_SILENTLY) output->count = 0;
}

ember_lua_result ember_lua_run(ember_lua *sandbox, const ember_lua_invocation *invocation) {
    sandbox->invocation = invocation;
    sandbox->speaks_resp3 = false;
    sandbox->json = json_defaults;
    int failure = perform(sandbox, run);
    if (failure) write_error_reply(sandbox, failure);
    if (invocation->is_script) {
        // The arguments may be large, and a function must not see them.
        lua_pushnil(sandbox->main);
        lua_pushnil(sandbox->main);
        set_script_arguments(sandbox->main);
    }
    sandbox->invocation = NULL;
    return finish(sandbox);
}
