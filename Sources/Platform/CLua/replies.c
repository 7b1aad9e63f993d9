// Conversions between RESP and Lua's values, in both directions.
// https://redis.io/docs/latest/develop/programmability/lua-api/#data-type-conversion
#include <stdlib.h>

#include "sandbox.h"

static bool is_line_end(char byte) { return byte == '\r' || byte == '\n'; }

// Replaces the top value by a table that has it as its only field.
static void wrap_in_table(lua_State *L, int name) {
    lua_createtable(L, 0, 1);
    lua_rawgeti(L, LUA_REGISTRYINDEX, name);
    lua_pushvalue(L, -3);
    lua_rawset(L, -3);
    lua_replace(L, -2);
}

// Pops a value into a field of the table below it.
static void set_field(lua_State *L, int name) {
    lua_rawgeti(L, LUA_REGISTRYINDEX, name);
    lua_insert(L, -2);
    lua_rawset(L, -3);
}

void push_error(lua_State *L, const char *text, size_t count) {
    const char *end = text + count, *space = memchr(text, ' ', count);
    const char *message = space ? space + 1 : text;
    while (message < end && is_line_end(*message)) message++;
    while (message < end && is_line_end(end[-1])) end--;
    lua_pushlstring(L, space ? text : "ERR ", space ? (size_t)(space + 1 - text) : 4);
    lua_pushlstring(L, message, (size_t)(end - message));
    lua_concat(L, 2);
    wrap_in_table(L, NAME_ERR);
}

int raise_error(lua_State *L, const char *text) {
    push_error(L, text, strlen(text));
    return lua_error(L);
}

// From RESP to Lua. The host writes these bytes, so they are valid.

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const char *next;
    const char *end;
} reply_reader;

static void read_value(reply_reader *reader);

static size_t read_line(reply_reader *reader) {
    const char *start = reader->next, *end = memchr(start, '\r', (size_t)(reader->end - start));
    reader->next = end + 2;
    return (size_t)(end - start);
}

static int64_t read_integer(reply_reader *reader) {
    bool is_negative = *reader->next == '-';
    const char *digit = reader->next + is_negative;
    uint64_t value = 0;
    for (; *digit != '\r'; digit++) value = value * 10 + (uint64_t)(*digit - '0');
    reader->next = digit + 2;
    return (int64_t)(is_negative ? -value : value);
}

static void read_string(reply_reader *reader, int64_t count) {
    charge_bytes(reader->sandbox, (size_t)count);
    lua_pushlstring(reader->L, reader->next, (size_t)count);
    reader->next += count + 2;
}

static void read_verbatim(reply_reader *reader) {
    int64_t count = read_integer(reader);
    const char *format = reader->next;
    reader->next += 4;
    read_string(reader, count - 4);
    wrap_in_table(reader->L, NAME_STRING);
    lua_pushlstring(reader->L, format, 3);
    set_field(reader->L, NAME_FORMAT);
    wrap_in_table(reader->L, NAME_VERBATIM);
}

static void read_array(reply_reader *reader, int64_t count) {
    luaL_checkstack(reader->L, 8, "the reply is nested too deeply");
    lua_createtable(reader->L, (int)count, 0);
    for (int index = 1; index <= count; index++) {
        read_value(reader);
        lua_rawseti(reader->L, -2, index);
    }
}

// A set becomes a map whose values are true.
static void read_map(reply_reader *reader, int name) {
    luaL_checkstack(reader->L, 8, "the reply is nested too deeply");
    lua_newtable(reader->L);
    for (int64_t left = read_integer(reader); left > 0; left--) {
        read_value(reader);
        if (name == NAME_SET) {
            lua_pushboolean(reader->L, true);
        } else {
            read_value(reader);
        }
        lua_rawset(reader->L, -3);
    }
    wrap_in_table(reader->L, name);
}

static void read_value(reply_reader *reader) {
    lua_State *L = reader->L;
    charge(reader->sandbox, 4);
    char type = *reader->next++;
    const char *line = reader->next;
    switch (type) {
    case ':': lua_pushnumber(L, (double)read_integer(reader)); break;
    case '$':
    case '*':
    case '>': {
        int64_t count = read_integer(reader);
        if (count < 0) {
            lua_pushboolean(L, false);
        } else if (type == '$') {
            read_string(reader, count);
        } else {
            read_array(reader, count);
        }
        break;
    }
    case '+':
    case '(':
        lua_pushlstring(L, line, read_line(reader));
        wrap_in_table(L, type == '+' ? NAME_OK : NAME_BIG_NUMBER);
        break;
    case '-':
        push_error(L, line, read_line(reader));
        lua_pushboolean(L, true);
        set_field(L, NAME_IS_COMMAND_ERROR);
        break;
    case ',':
        read_line(reader);
        lua_pushnumber(L, strtod(line, NULL));
        wrap_in_table(L, NAME_DOUBLE);
        break;
    case '#':
        read_line(reader);
        lua_pushboolean(L, *line == 't');
        break;
    case '=': read_verbatim(reader); break;
    case '%': read_map(reader, NAME_MAP); break;
    case '~': read_map(reader, NAME_SET); break;
    case '|':
        // Scripts do not see attributes.
        read_map(reader, NAME_MAP);
        lua_pop(L, 1);
        read_value(reader);
        break;
    default: read_line(reader); lua_pushnil(L);
    }
}

void push_reply(lua_State *L, ember_lua_bytes reply) {
    const char *start = reply.base;
    reply_reader reader = {L, sandbox_of(L), start, start + reply.count};
    if (reply.count == 0) raise_error(L, "ERR The command gave no reply");
    read_value(&reader);
}

// From Lua to RESP. No metamethod runs, so the script cannot act while its reply is written.

static void write_value(lua_State *L, ember_lua *sandbox);

void write_on_one_line(ember_lua *sandbox, const char *text, size_t count) {
    char *target = extend(sandbox, &sandbox->output, count);
    for (size_t index = 0; index < count; index++) {
        target[index] = is_line_end(text[index]) ? ' ' : text[index];
    }
}

static void write_text(ember_lua *sandbox, const char *text) {
    append_text(sandbox, &sandbox->output, text);
}

static void write_header(ember_lua *sandbox, char type, int64_t number) {
    append_byte(sandbox, &sandbox->output, type);
    append_integer(sandbox, &sandbox->output, number);
    write_text(sandbox, "\r\n");
}

static void write_bulk(ember_lua *sandbox, const char *text, size_t count) {
    charge_bytes(sandbox, count);
    write_header(sandbox, '$', (int64_t)count);
    append(sandbox, &sandbox->output, text, count);
    write_text(sandbox, "\r\n");
}

// Writes a value of one line. RESP2 has only `+` and `-`, and takes the others as bulk strings.
static void write_line(ember_lua *sandbox, char type, const char *text, size_t count) {
    charge(sandbox, count);
    if (type == '+' || type == '-' || sandbox->invocation->wants_resp3) {
        append_byte(sandbox, &sandbox->output, type);
    } else {
        write_header(sandbox, '$', (int64_t)count);
    }
    write_on_one_line(sandbox, text, count);
    write_text(sandbox, "\r\n");
}

static void write_error(lua_State *L, ember_lua *sandbox, int table) {
    const char *text = lua_tostring(L, -1);
    size_t count = strlen(text);
    while (count > 0 && is_line_end(text[count - 1])) count--;
    if (sandbox->output.count == 0) {
        push_field(L, table, NAME_IS_COMMAND_ERROR);
        sandbox->status = lua_toboolean(L, -1) ? EMBER_LUA_COMMAND_ERROR : EMBER_LUA_ERROR;
    }
    write_line(sandbox, '-', text, count);
}

static void write_double(ember_lua *sandbox, double value) {
    buffer *digits = &sandbox->scratch;
    digits->count = 0;
    append_double(sandbox, digits, value);
    write_line(sandbox, ',', digits->base, digits->count);
}

// Returns false if the top table lacks the format or the string.
static bool write_verbatim(lua_State *L, ember_lua *sandbox) {
    int table = lua_gettop(L);
    if (push_field(L, table, NAME_FORMAT) != LUA_TSTRING) return false;
    if (push_field(L, table, NAME_STRING) != LUA_TSTRING) return false;
    size_t count;
    const char *format = lua_tostring(L, -2), *text = lua_tolstring(L, -1, &count);
    if (!sandbox->invocation->wants_resp3) {
        write_bulk(sandbox, text, count);
        return true;
    }
    char prefix[] = "   :";
    memcpy(prefix, format, strnlen(format, 3));
    charge_bytes(sandbox, count);
    write_header(sandbox, '=', (int64_t)count + 4);
    write_text(sandbox, prefix);
    append(sandbox, &sandbox->output, text, count);
    write_text(sandbox, "\r\n");
    return true;
}

// Writes the top table as a map, or its keys as a set.
static void write_map(lua_State *L, ember_lua *sandbox, bool is_set) {
    int table = lua_gettop(L);
    int64_t count = 0;
    for (lua_pushnil(L); lua_next(L, table); lua_pop(L, 1)) count++;
    charge(sandbox, (size_t)(count + sandbox->weight));
    if (sandbox->invocation->wants_resp3) {
        write_header(sandbox, is_set ? '~' : '%', count);
    } else {
        write_header(sandbox, '*', is_set ? count : 2 * count);
    }
    for (lua_pushnil(L); lua_next(L, table);) {
        lua_pushvalue(L, -2);
        write_value(L, sandbox);
        if (is_set) {
            lua_pop(L, 1);
        } else {
            write_value(L, sandbox);
        }
    }
}

// The array ends before its first nil.
static void write_array(lua_State *L, ember_lua *sandbox, int table) {
    int count = 0;
    for (;; count++) {
        lua_rawgeti(L, table, count + 1);
        bool is_end = lua_isnil(L, -1);
        lua_pop(L, 1);
        if (is_end) break;
    }
    charge(sandbox, (size_t)count);
    write_header(sandbox, '*', count);
    for (int index = 1; index <= count; index++) {
        lua_rawgeti(L, table, index);
        write_value(L, sandbox);
    }
}

// Drops the field that was read before, and tells whether this one has the type.
static bool has_field(lua_State *L, int table, int name, int type) {
    lua_settop(L, table);
    return push_field(L, table, name) == type;
}

static void write_table(lua_State *L, ember_lua *sandbox) {
    int table = lua_gettop(L);
    if (has_field(L, table, NAME_ERR, LUA_TSTRING)) {
        write_error(L, sandbox, table);
    } else if (has_field(L, table, NAME_OK, LUA_TSTRING)) {
        write_line(sandbox, '+', lua_tostring(L, -1), strlen(lua_tostring(L, -1)));
    } else if (has_field(L, table, NAME_DOUBLE, LUA_TNUMBER)) {
        write_double(sandbox, lua_tonumber(L, -1));
    } else if (has_field(L, table, NAME_BIG_NUMBER, LUA_TSTRING)) {
        write_line(sandbox, '(', lua_tostring(L, -1), lua_objlen(L, -1));
    } else if (has_field(L, table, NAME_VERBATIM, LUA_TTABLE) && write_verbatim(L, sandbox)) {
        // The condition has written it.
    } else if (has_field(L, table, NAME_MAP, LUA_TTABLE)) {
        write_map(L, sandbox, false);
    } else if (has_field(L, table, NAME_SET, LUA_TTABLE)) {
        write_map(L, sandbox, true);
    } else {
        lua_settop(L, table);
        write_array(L, sandbox, table);
    }
    lua_settop(L, table);
}

static void write_boolean(ember_lua *sandbox, bool value) {
    bool wants_resp3 = sandbox->invocation->wants_resp3;
    if (sandbox->speaks_resp3 && wants_resp3) {
        write_text(sandbox, value ? "#t\r\n" : "#f\r\n");
    } else if (value || sandbox->speaks_resp3) {
        write_header(sandbox, ':', value);
    } else {
        write_text(sandbox, wants_resp3 ? "_\r\n" : "$-1\r\n");
    }
}

static void write_value(lua_State *L, ember_lua *sandbox) {
    charge(sandbox, 4);
    switch (lua_type(L, -1)) {
    case LUA_TSTRING: write_bulk(sandbox, lua_tostring(L, -1), lua_objlen(L, -1)); break;
    case LUA_TNUMBER: write_header(sandbox, ':', to_integer(lua_tonumber(L, -1))); break;
    case LUA_TBOOLEAN: write_boolean(sandbox, lua_toboolean(L, -1)); break;
    case LUA_TTABLE:
        // Lua's stack has 8,000 places, which also bounds this recursion for a cyclic table.
        if (lua_checkstack(L, 4)) {
            write_table(L, sandbox);
        } else {
            write_text(sandbox, "-ERR reached lua stack limit\r\n");
        }
        break;
    default: write_text(sandbox, sandbox->invocation->wants_resp3 ? "_\r\n" : "$-1\r\n");
    }
    lua_pop(L, 1);
    if (sandbox->output.count > (size_t)sandbox->invocation->reply_limit) {
        ember_lua_stop(sandbox, "ERR the script was stopped: its reply exceeds the limit");
        raise_stop(sandbox);
    }
}

void write_reply(lua_State *L) { write_value(L, sandbox_of(L)); }
