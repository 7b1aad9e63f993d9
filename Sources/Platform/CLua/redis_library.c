// The `redis` table of Redis, with its error texts.
#include "sandbox.h"

// A command of a script has the limits of a client's request, so that replicas can read it.
enum { ARGUMENT_LIMIT = 512 << 20, COMMAND_LIMIT = 1 << 30 };
// A script polls after ten commands at the latest.
enum { COMMAND_STEPS = POLL_STEPS / 10 };
enum { LOG_MESSAGE_LIMIT = 4096 };
enum { LOG_DEBUG, LOG_VERBOSE, LOG_NOTICE, LOG_WARNING };
enum { REPL_NONE, REPL_AOF, REPL_REPLICA, REPL_ALL };

// A library that is loading cannot reach these functions. The check is a second line of defence.
static ember_lua *running_sandbox(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    if (!sandbox->invocation) raise_error(L, "ERR This can only be called inside a script");
    return sandbox;
}

// Copies all arguments into a command, which is valid until the scratch buffer is used again.
// Returns an error text, or null.
static const char *read_command(lua_State *L, ember_lua *sandbox, ember_lua_command *command) {
    int count = lua_gettop(L);
    if (count == 0) return "ERR Please specify at least one argument for this redis lib call";
    buffer *bytes = &sandbox->scratch;
    size_t mark = bytes->count;
    sandbox->ranges.count = 0;
    uint32_t *ranges = (void *)extend(sandbox, &sandbox->ranges, (size_t)count * 8);
    const char *error = NULL;
    for (int index = 0; index < count && !error; index++) {
        size_t start = bytes->count, length;
        int type = lua_type(L, index + 1);
        if (type == LUA_TNUMBER) {
            append_double(sandbox, bytes, lua_tonumber(L, index + 1));
        } else if (type == LUA_TSTRING) {
            const char *text = lua_tolstring(L, index + 1, &length);
            if (length > ARGUMENT_LIMIT || start - mark + length > COMMAND_LIMIT) {
                error = "ERR Lua redis lib command arguments are too long";
            } else {
                append(sandbox, bytes, text, length);
            }
        } else {
            error = "ERR Lua redis lib command arguments must be strings or integers";
        }
        ranges[2 * index] = (uint32_t)(start - mark);
        ranges[2 * index + 1] = (uint32_t)(bytes->count - start);
    }
    charge(sandbox, COMMAND_STEPS + (bytes->count - mark) / 32);
    if (!error) *command = (ember_lua_command){bytes->base + mark, ranges, count};
    bytes->count = mark;
    return error;
}

// Pushes the reply, and returns whether it is an error.
static bool execute(lua_State *L) {
    ember_lua *sandbox = running_sandbox(L);
    ember_lua_command command;
    const char *error = read_command(L, sandbox, &command);
    lua_settop(L, 0);
    if (error) {
        push_error(L, error, strlen(error));
        return true;
    }
    ember_lua_bytes reply =
        sandbox->host.call(sandbox->host.context, command, sandbox->speaks_resp3);
    if (sandbox->stop) raise_stop(sandbox);
    push_reply(L, reply);
    return *(const char *)reply.base == '-';
}

static int call(lua_State *L) { return execute(L) ? lua_error(L) : 1; }

static int protected_call(lua_State *L) {
    execute(L);
    return 1;
}

static int check_permission(lua_State *L) {
    ember_lua *sandbox = running_sandbox(L);
    ember_lua_command command;
    const char *error = read_command(L, sandbox, &command);
    if (error) return raise_error(L, error);
    long answer = sandbox->host.check(sandbox->host.context, command);
    if (answer == EMBER_LUA_UNKNOWN_COMMAND) {
        return raise_error(L, "ERR Invalid command passed to redis.acl_check_cmd()");
    }
    lua_pushboolean(L, answer == EMBER_LUA_PERMITTED);
    return 1;
}

static int set_protocol(lua_State *L) {
    if (lua_gettop(L) != 1) return raise_error(L, "ERR redis.setresp() requires one argument.");
    lua_Integer version = lua_tointeger(L, 1);
    if (version != 2 && version != 3) return raise_error(L, "ERR RESP version must be 2 or 3.");
    sandbox_of(L)->speaks_resp3 = version == 3;
    return 0;
}

// Every effect reaches the replicas and the disk, or a failover would change the data.
static int set_replication(lua_State *L) {
    if (lua_gettop(L) != 1) return raise_error(L, "ERR redis.set_repl() requires two arguments.");
    if (lua_tointeger(L, 1) & ~(lua_Integer)REPL_ALL) {
        return raise_error(
            L, "ERR Invalid replication flags. Use REPL_AOF, REPL_REPLICA, REPL_ALL or REPL_NONE.");
    }
    return 0;
}

static int return_true(lua_State *L) {
    lua_pushboolean(L, true);
    return 1;
}

static int return_false(lua_State *L) {
    lua_pushboolean(L, false);
    return 1;
}

static int return_nothing(lua_State *L) {
    (void)L;
    return 0;
}

static int sha1_hex(lua_State *L) {
    if (lua_gettop(L) != 1) return raise_error(L, "ERR wrong number of arguments");
    size_t count;
    const char *text = lua_tolstring(L, 1, &count);
    char digits[40];
    charge(sandbox_of(L), 50 + count);
    ember_sha1_hex((ember_lua_bytes){text, (long)count}, digits);
    lua_pushlstring(L, digits, sizeof digits);
    return 1;
}

// Pushes an error unless there is exactly one string.
static bool has_one_string(lua_State *L) {
    static const char error[] = "ERR wrong number or type of arguments";
    if (lua_gettop(L) == 1 && lua_type(L, 1) == LUA_TSTRING) return true;
    push_error(L, error, sizeof error - 1);
    return false;
}

static int error_reply(lua_State *L) {
    if (!has_one_string(L)) return 1;
    const char *text = lua_tostring(L, 1);
    if (*text == '-') text++;
    push_error(L, text, strlen(text));
    return 1;
}

static int status_reply(lua_State *L) {
    if (!has_one_string(L)) return 1;
    lua_createtable(L, 0, 1);
    lua_pushvalue(L, 1);
    lua_setfield(L, -2, "ok");
    return 1;
}

static int log_message(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    int count = lua_gettop(L);
    if (count < 2) return raise_error(L, "ERR redis.log() requires two arguments or more.");
    if (!lua_isnumber(L, 1)) {
        return raise_error(L, "ERR First argument must be a number (log level).");
    }
    lua_Integer level = lua_tointeger(L, 1);
    if (level < LOG_DEBUG || level > LOG_WARNING) return raise_error(L, "ERR Invalid debug level.");
    charge(sandbox, COMMAND_STEPS + (size_t)count);
    char message[LOG_MESSAGE_LIMIT];
    size_t used = 0, length;
    for (int index = 2; index <= count && used < sizeof message; index++) {
        const char *text = lua_tolstring(L, index, &length);
        if (!text) continue;
        if (index > 2) message[used++] = ' ';
        if (length > sizeof message - used) length = sizeof message - used;
        memcpy(message + used, text, length);
        used += length;
    }
    sandbox->host.log(sandbox->host.context, level, (ember_lua_bytes){message, (long)used});
    return 0;
}

// Pushes a table with the functions, and with the fields that runs and loads share.
static void push_with_common_fields(lua_State *L, const luaL_Reg *functions) {
    lua_createtable(L, 0, 32);
    luaL_register(L, NULL, functions);
    lua_pushcfunction(L, log_message);
    lua_setfield(L, -2, "log");
    set_number(L, "LOG_DEBUG", LOG_DEBUG);
    set_number(L, "LOG_VERBOSE", LOG_VERBOSE);
    set_number(L, "LOG_NOTICE", LOG_NOTICE);
    set_number(L, "LOG_WARNING", LOG_WARNING);
    set_text(L, "REDIS_VERSION", "7.4.0");
    set_number(L, "REDIS_VERSION_NUM", 0x070400);
}

void push_redis(lua_State *L) {
    static const luaL_Reg functions[] = {
        {"call", call},
        {"pcall", protected_call},
        {"acl_check_cmd", check_permission},
        {"setresp", set_protocol},
        {"sha1hex", sha1_hex},
        {"error_reply", error_reply},
        {"status_reply", status_reply},
        {"set_repl", set_replication},
        {"replicate_commands", return_true},
        // These two answer as in Redis while its debugger is off.
        {"breakpoint", return_false},
        {"debug", return_nothing},
        {NULL, NULL},
    };
    push_with_common_fields(L, functions);
    set_number(L, "REPL_NONE", REPL_NONE);
    set_number(L, "REPL_AOF", REPL_AOF);
    set_number(L, "REPL_SLAVE", REPL_REPLICA);
    set_number(L, "REPL_REPLICA", REPL_REPLICA);
    set_number(L, "REPL_ALL", REPL_ALL);
}

void push_loading_redis(lua_State *L) {
    static const luaL_Reg functions[] = {{"register_function", register_function}, {NULL, NULL}};
    push_with_common_fields(L, functions);
}
