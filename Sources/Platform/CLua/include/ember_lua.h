// A sandbox around Lua 5.1 that runs scripts and functions as Redis does.
//
// Lua raises errors with `longjmp`, which must not cross a Swift frame. So this header shows
// nothing of Lua: each function catches all errors, and no Lua code runs during a callback.
// A sandbox belongs to one thread. It does no I/O, and only its host reads a clock.
#ifndef EMBER_LUA_H
#define EMBER_LUA_H

#include <stdbool.h>
#include <stdint.h>

typedef struct ember_lua ember_lua;

typedef struct {
    const void *base;
    long count;
} ember_lua_bytes;

// A command of a script. Each argument has two numbers in `ranges`: its offset and its length.
typedef struct {
    const void *base;
    const uint32_t *ranges;
    long count;
} ember_lua_command;

enum { EMBER_LUA_DENIED, EMBER_LUA_PERMITTED, EMBER_LUA_UNKNOWN_COMMAND };

// The callbacks of a sandbox. They may stop it and read its memory, and nothing else.
typedef struct {
    void *context;
    // Executes a command. The answer is one RESP value, and stays valid until the next call.
    ember_lua_bytes (*call)(void *context, ember_lua_command command, bool wants_resp3);
    // Returns one of the three values above.
    long (*check)(void *context, ember_lua_command command);
    void (*log)(void *context, long level, ember_lua_bytes message);
    // Is called every few microseconds while Lua works.
    void (*poll)(void *context);
    // Returns seconds from some start, for `os.clock`.
    double (*clock)(void *context);
    // Writes a number as replies have it, in at most 32 bytes. Returns their number.
    long (*write_double)(double value, void *target);
    // Returns the bit of a function's flag, or 0 for an unknown name.
    long (*flag)(ember_lua_bytes name);
    // Takes a function of the library that is loading. An absent description has no base.
    void (*registered)(
        void *context, ember_lua_bytes name, ember_lua_bytes description, long flags, int function);
} ember_lua_host;

enum {
    EMBER_LUA_OK,
    EMBER_LUA_ERROR,
    // The error is the answer to a command of the script, so the host has seen it before.
    EMBER_LUA_COMMAND_ERROR,
    // The host or a limit has stopped the script with this error.
    EMBER_LUA_STOPPED,
    // The host has stopped the script without a message.
    EMBER_LUA_ABORTED,
};

typedef struct {
    long status;
    // The reply of a run, or else the text of an error. It is valid until the next operation.
    ember_lua_bytes bytes;
    // The result of `ember_lua_compile`.
    int function;
} ember_lua_result;

typedef struct {
    int function;
    // Errors show this name: the digest of a script, or the name of a function.
    ember_lua_bytes name;
    // A script finds its arguments in `KEYS` and `ARGV`. A function takes them as parameters.
    bool is_script;
    bool wants_resp3;
    // The keys, and then the other arguments.
    const ember_lua_bytes *arguments;
    long key_count;
    long argument_count;
    long reply_limit;
} ember_lua_invocation;

// Far above real scripts, and far below the sizes that overflow Lua's lexer (CVE-2025-46819).
enum { EMBER_LUA_SOURCE_LIMIT = 16 << 20 };

// `seed` starts `math.random`. Returns null if the system has no memory.
ember_lua *ember_lua_open(ember_lua_host host, long memory_limit, uint64_t seed);
void ember_lua_close(ember_lua *sandbox);

long ember_lua_used(const ember_lua *sandbox);
long ember_lua_available(const ember_lua *sandbox);
void ember_lua_set_memory_limit(ember_lua *sandbox, long memory_limit);

// Compiles a script. The source has no shebang.
ember_lua_result ember_lua_compile(ember_lua *sandbox, ember_lua_bytes source);

// Runs the code of a library, which registers its functions, for at most `step_limit` steps.
ember_lua_result ember_lua_load(ember_lua *sandbox, ember_lua_bytes source, long step_limit);

// Forgets a compiled script or a registered function.
void ember_lua_release(ember_lua *sandbox, int function);

ember_lua_result ember_lua_run(ember_lua *sandbox, const ember_lua_invocation *invocation);

// Ends the current operation with this error, or without one if `error` is null. The script
// cannot catch that.
void ember_lua_stop(ember_lua *sandbox, const char *error);

// Ends the current operation as if it had reached the memory limit.
void ember_lua_stop_for_memory(ember_lua *sandbox);

// Writes 40 hexadecimal digits.
void ember_sha1_hex(ember_lua_bytes bytes, void *digits);

#endif
