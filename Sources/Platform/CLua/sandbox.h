// The inside of the sandbox. Three rules hold for all its files:
//
// 1. Almost every call of Lua can raise, so no function owns memory. It uses the buffers here.
// 2. The hook counts only Lua's instructions, so each loop in C calls `charge`.
// 3. A script cannot catch a stop, so each function that catches errors calls `resume_after`.
#ifndef EMBER_LUA_SANDBOX_H
#define EMBER_LUA_SANDBOX_H

#include <lua5.1/lauxlib.h>
#include <lua5.1/lua.h>
#include <stddef.h>
#include <string.h>

#include "ember_lua.h"

#pragma GCC visibility push(hidden)

// The host is polled after this many steps. A step takes some nanoseconds.
enum { POLL_STEPS = 1000 };

// The fixed places of Lua's registry.
enum {
    // The real table of globals, which scripts see through a read-only proxy.
    SLOT_GLOBALS = 1,
    // The globals of a library that is loading.
    SLOT_LOAD_GLOBALS,
    // It maps each read-only proxy to its table.
    SLOT_PROXIES,
    // `getmetatable` returns this for a proxy.
    SLOT_HIDDEN_METATABLE,
    // The names that the loading library has registered.
    SLOT_REGISTERED,
    // Strings that every run needs.
    NAME_KEYS,
    NAME_ARGV,
    NAME_ERR,
    NAME_OK,
    NAME_DOUBLE,
    NAME_BIG_NUMBER,
    NAME_VERBATIM,
    NAME_FORMAT,
    NAME_STRING,
    NAME_MAP,
    NAME_SET,
    NAME_IS_COMMAND_ERROR,
    // Lua makes these messages where it cannot raise. A new string may need a larger string table,
    // and without the memory for that Lua would end the process.
    NAME_STACK_OVERFLOW,
    NAME_NOT_SUSPENDED,
    NAME_HANDLER_FAILED,
    SLOT_END,
};

// Growing bytes that count toward the memory limit.
typedef struct {
    char *base;
    size_t count;
    size_t capacity;
} buffer;

typedef struct {
    int converts_sparse_arrays;
    int sparse_ratio;
    int sparse_safe_length;
    int encode_depth_limit;
    int decode_depth_limit;
    int precision;
    int keeps_buffer;
    int encodes_invalid_numbers;
    int decodes_invalid_numbers;
} json_settings;

typedef enum { NOT_STOPPED, STOPPED_WITH_ERROR, STOPPED_SILENTLY } stop_state;

struct ember_lua {
    ember_lua_host host;
    lua_State *main;
    // The main thread, or the coroutine that is running.
    lua_State *thread;

    size_t memory_limit;
    size_t used;
    // The memory after the last collection between two operations.
    size_t used_after_collection;
    // The hook collects all garbage above this.
    size_t collection_threshold;
    size_t used_by_large_blocks;
    // It is false wherever Lua could not handle a refused allocation.
    bool enforces_limit;

    // The steps until the next poll.
    long fuel;
    // The steps of one instruction. It grows with the values that an instruction can work on.
    long weight;
    // The steps that a loading library has left.
    long steps_left;
    stop_state stop;
    char stop_error[256];

    // A function appends to the scratch buffer and takes its bytes off again, as on a stack.
    buffer scratch;
    buffer ranges;
    buffer output;

    // The operation in progress.
    lua_CFunction operation;
    ember_lua_bytes source;
    const ember_lua_invocation *invocation;
    int function;
    long status;
    bool is_loading;
    size_t registered_bytes;
    // The script has called `redis.setresp(3)`.
    bool speaks_resp3;
    // The source and line of an error that the script did not catch.
    char error_place[128];

    uint64_t random_state;
    json_settings json;
};

static inline ember_lua *sandbox_of(lua_State *L) {
    void *sandbox;
    lua_getallocf(L, &sandbox);
    return sandbox;
}

// limits.c

// The sandbox whose operation this thread runs; null between operations.
extern _Thread_local ember_lua *thread_sandbox;
void *allocate(void *sandbox, void *block, size_t old_size, size_t new_size);
// Starts the count of instructions in a thread that is about to run.
void arm_hook(ember_lua *sandbox, lua_State *thread);
// Asks the host whether the operation may go on, and raises if not.
void poll_host(ember_lua *sandbox);
_Noreturn void raise_stop(ember_lua *sandbox);
_Noreturn void raise_memory_limit(ember_lua *sandbox);
// Follows a call that may have caught an error. `mark` is the earlier count of the scratch buffer.
void resume_after(ember_lua *sandbox, size_t mark);
// Replaces a field of the top table by a function that first charges for its string arguments.
void meter_arguments(lua_State *L, const char *name);

static inline void charge(ember_lua *sandbox, size_t steps) {
    sandbox->fuel -= (long)steps;
    if (sandbox->fuel < 0) poll_host(sandbox);
}

// Charges for bytes that are copied or compared in bulk.
static inline void charge_bytes(ember_lua *sandbox, size_t count) {
    charge(sandbox, 1 + count / 32);
}

// buffer.c

void buffer_grow(ember_lua *sandbox, buffer *bytes, size_t needed);
// Empties a buffer, and frees it if it has more than `kept` bytes.
void buffer_reset(ember_lua *sandbox, buffer *bytes, size_t kept);
void append_integer(ember_lua *sandbox, buffer *bytes, int64_t value);
// Appends the fewest digits that read back as the value.
void append_double(ember_lua *sandbox, buffer *bytes, double value);
// Appends as `%.{precision}g` does.
void append_number(ember_lua *sandbox, buffer *bytes, double value, int precision);
// Appends the low `size` bytes of `bits` to the scratch buffer. Further bytes are zero.
void append_bits(ember_lua *sandbox, uint64_t bits, size_t size, bool is_big_endian);
uint64_t read_bits(const char *source, size_t size, bool is_big_endian);
// Moves the scratch bytes behind `mark` into a string on Lua's stack.
void push_scratch(lua_State *L, size_t mark);

// Adds `count` bytes and returns their address.
static inline char *extend(ember_lua *sandbox, buffer *bytes, size_t count) {
    if (bytes->capacity - bytes->count <= count) buffer_grow(sandbox, bytes, count);
    bytes->count += count;
    return bytes->base + bytes->count - count;
}

static inline void append(ember_lua *sandbox, buffer *bytes, const void *source, size_t count) {
    memcpy(extend(sandbox, bytes, count), source, count);
}

static inline void append_byte(ember_lua *sandbox, buffer *bytes, int byte) {
    *extend(sandbox, bytes, 1) = (char)byte;
}

static inline void append_text(ember_lua *sandbox, buffer *bytes, const char *text) {
    append(sandbox, bytes, text, strlen(text));
}

// Truncates as the processors of x86 do, so that results equal those of Redis.
static inline int64_t to_integer(double value) {
    return value >= -0x1p63 && value < 0x1p63 ? (int64_t)value : INT64_MIN;
}

// Reads the low `size` bytes as a signed number.
static inline int64_t extend_sign(uint64_t bits, size_t size) {
    size_t unused = size > 0 && size < 8 ? 64 - 8 * size : 0;
    return (int64_t)(bits << unused) >> unused;
}

typedef union { float value; uint32_t bits; } float_bits;
typedef union { double value; uint64_t bits; } double_bits;

// environment.c

int open_environment(lua_State *L);
// Makes the table in this slot the globals of all code.
void show_globals(lua_State *L, int slot);
// Pushes the table behind a read-only proxy. Returns false and pushes nothing for other values.
bool push_proxied(lua_State *L, int index);
// Raises if the value is a read-only proxy.
void check_writable(lua_State *L, int index);
// These three set a field of the top table.
void set_number(lua_State *L, const char *name, double value);
void set_text(lua_State *L, const char *name, const char *value);
// The original function becomes the first upvalue of `guard`.
void wrap_function(lua_State *L, const char *name, lua_CFunction guard);

// Calls the function that `wrap_function` has replaced, with the current arguments.
static inline int call_original(lua_State *L) {
    return lua_tocfunction(L, lua_upvalueindex(1))(L);
}

// Pushes a field of a table, without metamethods, and returns its type. `table` is not relative.
static inline int push_field(lua_State *L, int table, int name) {
    lua_rawgeti(L, LUA_REGISTRYINDEX, name);
    lua_rawget(L, table);
    return lua_type(L, -1);
}

// The libraries. A `guard_` function changes Lua's own library in the top table. A `push_`
// function makes a new table.

void guard_base(lua_State *L);
void guard_coroutine(lua_State *L);
void guard_table(lua_State *L);
void guard_string(lua_State *L);
void guard_math(lua_State *L);
void guard_bit(lua_State *L);
void push_redis(lua_State *L);
void push_loading_redis(lua_State *L);
void push_cjson(lua_State *L);
void push_cmsgpack(lua_State *L);
void push_struct(lua_State *L);

extern const json_settings json_defaults;
int json_decode(lua_State *L);
int register_function(lua_State *L);

// Pushes the compiled source and returns true, or pushes a message. It never loads bytecode.
bool compile_text(lua_State *L, const char *source, size_t count, const char *name);

// replies.c

// Pushes `{err = "CODE message"}`. A text without a space gets the code `ERR`.
void push_error(lua_State *L, const char *text, size_t count);
// Raises `{err = text}`.
int raise_error(lua_State *L, const char *text);
// Pushes the Lua value of a command's reply.
void push_reply(lua_State *L, ember_lua_bytes reply);
// Pops a value and appends it to the output as RESP.
void write_reply(lua_State *L);
// Appends to the output, with spaces in place of line ends (CVE-2025-67733).
void write_on_one_line(ember_lua *sandbox, const char *text, size_t count);

#pragma GCC visibility pop

#endif
