// The limits on memory and time.
#include <stdio.h>
#include <stdlib.h>

#include "sandbox.h"

// Lua allocates some messages where it cannot raise, and would end the process if that failed.
// So a small block is granted beyond the limit. The script is stopped all the same.
enum { SMALL_BLOCK = 128 };

// One instruction can copy or scan a whole string or table, or all strings with one hash. So each
// MiB of large blocks adds a step to every instruction, and the work between two polls has a bound.
enum { LARGE_BLOCK = 4 << 10, BYTES_PER_WEIGHT = 1 << 20 };

_Thread_local ember_lua *thread_sandbox;

// Lua compares two strings by one call of `strcoll` for each part between zero bytes, and offers no
// hook there. So this function takes the place of the C library's, and charges for each call. The
// order is that of the locale "C", which the process never leaves.
__attribute__((visibility("default"))) int strcoll(const char *left, const char *right) {
    ember_lua *sandbox = thread_sandbox;
    if (sandbox && sandbox->enforces_limit) charge(sandbox, 2 + strlen(left) / 32);
    return strcmp(left, right);
}

static long current_weight(const ember_lua *sandbox) {
    size_t weight = 1 + sandbox->used_by_large_blocks / BYTES_PER_WEIGHT;
    return weight < POLL_STEPS ? (long)weight : POLL_STEPS;
}

static void count_large_block(ember_lua *sandbox, size_t old_size, size_t new_size) {
    if (old_size >= LARGE_BLOCK) sandbox->used_by_large_blocks -= old_size;
    if (new_size >= LARGE_BLOCK) sandbox->used_by_large_blocks += new_size;
    // Only a poll lowers the weight. Otherwise a script could restart the count for ever.
    if (sandbox->enforces_limit && current_weight(sandbox) > sandbox->weight) {
        arm_hook(sandbox, sandbox->thread);
    }
}

void *allocate(void *context, void *block, size_t old_size, size_t new_size) {
    ember_lua *sandbox = context;
    if (new_size > old_size && new_size - old_size > (size_t)ember_lua_available(sandbox)
        && sandbox->enforces_limit) {
        ember_lua_stop_for_memory(sandbox);
        if (new_size > SMALL_BLOCK) return NULL;
    }
    void *result = NULL;
    if (new_size == 0) {
        free(block);
    } else {
        result = block ? realloc(block, new_size) : malloc(new_size);
        if (!result) return NULL;
    }
    sandbox->used += new_size - old_size;
    if ((old_size | new_size) >= LARGE_BLOCK) count_large_block(sandbox, old_size, new_size);
    return result;
}

long ember_lua_used(const ember_lua *sandbox) { return (long)sandbox->used; }

long ember_lua_available(const ember_lua *sandbox) {
    size_t limit = sandbox->memory_limit;
    return sandbox->used < limit ? (long)(limit - sandbox->used) : 0;
}

void ember_lua_set_memory_limit(ember_lua *sandbox, long memory_limit) {
    sandbox->memory_limit = (size_t)memory_limit;
}

static void hook(lua_State *L, lua_Debug *event) {
    (void)event;
    ember_lua *sandbox = sandbox_of(L);
    poll_host(sandbox);
    // Lua 5.1 does not collect when an allocation fails, so garbage must go before that.
    if (sandbox->used > sandbox->collection_threshold) {
        lua_gc(L, LUA_GCCOLLECT, 0);
        sandbox->collection_threshold = sandbox->used / 2 + sandbox->memory_limit / 2;
    }
}

void arm_hook(ember_lua *sandbox, lua_State *thread) {
    sandbox->thread = thread;
    sandbox->weight = current_weight(sandbox);
    int instructions = sandbox->stop ? 1 : (int)(POLL_STEPS / sandbox->weight);
    lua_sethook(thread, hook, LUA_MASKCOUNT, instructions);
}

void poll_host(ember_lua *sandbox) {
    if (sandbox->is_loading) {
        sandbox->steps_left -= POLL_STEPS - (sandbox->fuel < 0 ? sandbox->fuel : 0);
        if (sandbox->steps_left < 0) ember_lua_stop(sandbox, "ERR FUNCTION LOAD timeout");
    }
    if (!sandbox->stop) sandbox->host.poll(sandbox->host.context);
    if (sandbox->stop) raise_stop(sandbox);
    sandbox->fuel = POLL_STEPS;
    if (sandbox->weight > 1) arm_hook(sandbox, sandbox->thread);
}

void ember_lua_stop(ember_lua *sandbox, const char *error) {
    if (sandbox->stop) return;
    sandbox->stop = error ? STOPPED_WITH_ERROR : STOPPED_SILENTLY;
    snprintf(sandbox->stop_error, sizeof sandbox->stop_error, "%s", error ? error : "");
    sandbox->fuel = 0;
    arm_hook(sandbox, sandbox->thread);
}

void ember_lua_stop_for_memory(ember_lua *sandbox) {
    ember_lua_stop(sandbox, "ERR Script exceeded the memory limit of Lua");
}

void raise_stop(ember_lua *sandbox) {
    // Lua keeps some spare slots above a full stack.
    lua_pushnil(sandbox->thread);
    lua_error(sandbox->thread);
    abort();
}

void raise_memory_limit(ember_lua *sandbox) {
    ember_lua_stop_for_memory(sandbox);
    raise_stop(sandbox);
}

void resume_after(ember_lua *sandbox, size_t mark) {
    sandbox->scratch.count = mark;
    if (sandbox->stop) raise_stop(sandbox);
}

// A function with any number of arguments can get the same long string thousands of times.
static int call_with_metered_arguments(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    int count = lua_gettop(L);
    size_t bytes = 0;
    for (int index = 1; index <= count; index++) {
        if (lua_type(L, index) == LUA_TSTRING) bytes += lua_objlen(L, index);
    }
    if (bytes > sandbox->memory_limit) raise_memory_limit(sandbox);
    charge(sandbox, (size_t)count + bytes / 4);
    return call_original(L);
}

void meter_arguments(lua_State *L, const char *name) {
    wrap_function(L, name, call_with_metered_arguments);
}
