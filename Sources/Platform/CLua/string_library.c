// The functions of Lua's `string` library that can run for long, on top of our matcher.
#define _GNU_SOURCE
#include <string.h>

#include "pattern.h"

// A pattern without captures has the whole match as its first one.
static void push_capture(matcher *m, int index, const char *start, const char *end) {
    if (index >= m->capture_count && index > 0) luaL_error(m->L, "invalid capture index");
    capture it = index < m->capture_count ? m->captures[index] : (capture){start, end - start};
    if (it.length == CAPTURE_OPEN) luaL_error(m->L, "unfinished capture");
    if (it.length == CAPTURE_POSITION) {
        lua_pushinteger(m->L, it.start - m->subject + 1);
    } else {
        charge_bytes(m->sandbox, (size_t)it.length);
        lua_pushlstring(m->L, it.start, (size_t)it.length);
    }
}

static int push_captures(matcher *m, int least, const char *start, const char *end) {
    int count = m->capture_count > least ? m->capture_count : least;
    luaL_checkstack(m->L, count, "too many captures");
    for (int index = 0; index < count; index++) push_capture(m, index, start, end);
    return count;
}

static int push_range(matcher *m, const char *start, const char *end) {
    lua_pushinteger(m->L, start - m->subject + 1);
    lua_pushinteger(m->L, end - m->subject);
    return 2;
}

static int search(lua_State *L, bool wants_range) {
    size_t count, pattern_count;
    const char *subject = luaL_checklstring(L, 1, &count);
    const char *pattern = luaL_checklstring(L, 2, &pattern_count);
    lua_Integer first = luaL_optinteger(L, 3, 1);
    if (first < 0) first += (lua_Integer)count + 1;
    size_t offset = first < 1 ? 0 : (size_t)first - 1 < count ? (size_t)first - 1 : count;
    matcher m;
    start_matcher(&m, L, subject, count);

    if (wants_range && (lua_toboolean(L, 4) || !strpbrk(pattern, "^$*+?.([%-"))) {
        const char *start = memmem(subject + offset, count - offset, pattern, pattern_count);
        size_t end = start ? (size_t)(start - subject) : count;
        charge_bytes(m.sandbox, pattern_count + end - offset);
        if (start) return push_range(&m, start, start + pattern_count);
    } else {
        bool is_anchored = *pattern == '^';
        const char *last = is_anchored ? subject + offset : m.subject_end;
        for (const char *start = subject + offset; start <= last; start++) {
            const char *end = match_at(&m, start, pattern + is_anchored);
            if (!end) continue;
            if (!wants_range) return push_captures(&m, 1, start, end);
            push_range(&m, start, end);
            return 2 + push_captures(&m, 0, start, end);
        }
    }
    lua_pushnil(L);
    return 1;
}

static int find(lua_State *L) { return search(L, true); }

static int match(lua_State *L) { return search(L, false); }

// Its upvalues are the subject, the pattern and the offset of the next search.
static int next_match(lua_State *L) {
    size_t count;
    const char *subject = lua_tolstring(L, lua_upvalueindex(1), &count);
    const char *pattern = lua_tostring(L, lua_upvalueindex(2));
    matcher m;
    start_matcher(&m, L, subject, count);
    for (size_t offset = (size_t)lua_tointeger(L, lua_upvalueindex(3)); offset <= count; offset++) {
        const char *start = subject + offset, *end = match_at(&m, start, pattern);
        if (!end) continue;
        lua_pushinteger(L, end - subject + (end == start));
        lua_replace(L, lua_upvalueindex(3));
        return push_captures(&m, 1, start, end);
    }
    return 0;
}

static int all_matches(lua_State *L) {
    luaL_checkstring(L, 1);
    luaL_checkstring(L, 2);
    lua_settop(L, 2);
    lua_pushinteger(L, 0);
    lua_pushcclosure(L, next_match, 3);
    return 1;
}

// The third argument of `gsub`.
enum { REPLACEMENT = 3 };

static void append_top(matcher *m) {
    size_t count;
    const char *text = lua_tolstring(m->L, -1, &count);
    append(m->sandbox, &m->sandbox->scratch, text, count);
    lua_pop(m->L, 1);
}

static void append_template(matcher *m, const char *start, const char *end) {
    buffer *result = &m->sandbox->scratch;
    size_t count;
    const char *template = lua_tolstring(m->L, REPLACEMENT, &count);
    for (size_t index = 0; index < count; index++) {
        charge(m->sandbox, 1);
        bool is_escaped = template[index] == '%';
        // A final `%` escapes the zero byte that ends each string, as in Lua.
        char byte = template[index += is_escaped];
        if (!is_escaped || byte < '0' || byte > '9') {
            append_byte(m->sandbox, result, byte);
        } else if (byte == '0') {
            append(m->sandbox, result, start, (size_t)(end - start));
        } else {
            push_capture(m, byte - '1', start, end);
            append_top(m);
        }
    }
}

static void append_replacement(matcher *m, const char *start, const char *end) {
    lua_State *L = m->L;
    if (lua_isstring(L, REPLACEMENT)) {
        append_template(m, start, end);
        return;
    }
    charge(m->sandbox, (size_t)m->sandbox->weight);
    if (lua_istable(L, REPLACEMENT)) {
        push_capture(m, 0, start, end);
        lua_gettable(L, REPLACEMENT);
    } else {
        lua_pushvalue(L, REPLACEMENT);
        lua_call(L, push_captures(m, 1, start, end), 1);
    }
    if (!lua_toboolean(L, -1)) {
        lua_pop(L, 1);
        append(m->sandbox, &m->sandbox->scratch, start, (size_t)(end - start));
    } else if (lua_isstring(L, -1)) {
        append_top(m);
    } else {
        luaL_error(L, "invalid replacement value (a %s)", luaL_typename(L, -1));
    }
}

static int substitute(lua_State *L) {
    size_t count;
    const char *text = luaL_checklstring(L, 1, &count), *pattern = luaL_checkstring(L, 2);
    int limit = luaL_optint(L, 4, INT32_MAX), replaced = 0;
    luaL_argcheck(
        L, lua_isstring(L, REPLACEMENT) || lua_istable(L, REPLACEMENT)
            || lua_isfunction(L, REPLACEMENT),
        REPLACEMENT, "string/function/table expected");
    bool is_anchored = *pattern == '^';
    matcher m;
    start_matcher(&m, L, text, count);
    buffer *result = &m.sandbox->scratch;
    size_t mark = result->count;
    while (replaced < limit) {
        const char *end = match_at(&m, text, pattern + is_anchored);
        if (end) {
            replaced++;
            append_replacement(&m, text, end);
        }
        if (end && end > text) {
            text = end;
        } else if (text < m.subject_end) {
            append_byte(m.sandbox, result, *text++);
        } else {
            break;
        }
        if (is_anchored) break;
    }
    append(m.sandbox, result, text, (size_t)(m.subject_end - text));
    push_scratch(L, mark);
    lua_pushinteger(L, replaced);
    return 2;
}

static int repeat(lua_State *L) {
    ember_lua *sandbox = sandbox_of(L);
    size_t mark = sandbox->scratch.count, count, total;
    const char *text = luaL_checklstring(L, 1, &count);
    lua_Integer times = luaL_checkinteger(L, 2);
    if (__builtin_mul_overflow(count, times < 0 ? 0 : (size_t)times, &total)
        || total > sandbox->memory_limit) {
        raise_memory_limit(sandbox);
    }
    char *target = extend(sandbox, &sandbox->scratch, total);
    if (total > 0) memcpy(target, text, count);
    for (size_t done = count; done < total; done *= 2) {
        memcpy(target + done, target, done < total - done ? done : total - done);
    }
    push_scratch(L, mark);
    return 1;
}

void guard_string(lua_State *L) {
    static const luaL_Reg replacements[] = {
        {"find", find},   {"gfind", all_matches}, {"gmatch", all_matches}, {"gsub", substitute},
        {"match", match}, {"rep", repeat},        {NULL, NULL},
    };
    luaL_register(L, NULL, replacements);
    meter_arguments(L, "char");
    meter_arguments(L, "format");
    meter_arguments(L, "lower");
    meter_arguments(L, "reverse");
    meter_arguments(L, "upper");
}
