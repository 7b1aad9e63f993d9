// `cjson.decode`, with the error texts of Lua CJSON 2.1.0.
//
// A Lua string ends with a zero byte, and no token contains one. So no read passes the end.
#include <ctype.h>
#include <stdlib.h>
#include <strings.h>

#include "sandbox.h"

typedef enum {
    OBJECT_BEGIN, OBJECT_END, ARRAY_BEGIN, ARRAY_END, COLON, COMMA,
    STRING, NUMBER, BOOLEAN, NULL_VALUE, END, INVALID,
} token;

// The first six tokens, in their order.
static const char punctuation[] = "{}[]:,";

static const char *const token_names[] = {
    "T_OBJ_BEGIN", "T_OBJ_END", "T_ARR_BEGIN", "T_ARR_END", "T_COLON", "T_COMMA",
    "T_STRING",    "T_NUMBER",  "T_BOOLEAN",   "T_NULL",    "T_END",
};

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const json_settings *settings;
    const char *text;
    const char *next;
    // The start of the last token, or the place of its fault.
    const char *place;
    const char *fault;
    int depth;
} decoder;

static token invalid(decoder *d, const char *fault) {
    d->place = d->next;
    d->fault = fault;
    return INVALID;
}

// Reads `\uXXXX`. Returns -1 for anything else.
static long read_code_unit(const char *escape) {
    if (escape[0] != '\\' || escape[1] != 'u') return -1;
    long unit = 0;
    for (int index = 2; index < 6; index++) {
        uint8_t digit = (uint8_t)escape[index];
        if (!isxdigit(digit)) return -1;
        unit = unit * 16 + (digit <= '9' ? digit - '0' : (digit | 0x20) - 'a' + 10);
    }
    return unit;
}

static bool read_unicode_escape(decoder *d) {
    long point = read_code_unit(d->next);
    if (point < 0 || (point >= 0xDC00 && point <= 0xDFFF)) return false;
    if (point >= 0xD800 && point <= 0xDBFF) {
        long low = read_code_unit(d->next + 6);
        if (low < 0xDC00 || low > 0xDFFF) return false;
        point = 0x10000 + ((point - 0xD800) << 10) + (low - 0xDC00);
        d->next += 6;
    }
    d->next += 6;
    static const uint8_t utf8_leads[] = {0, 0xC0, 0xE0, 0xF0};
    size_t trailing = (size_t)((point > 0x7F) + (point > 0x7FF) + (point > 0xFFFF));
    char *bytes = extend(d->sandbox, &d->sandbox->scratch, trailing + 1);
    for (size_t index = trailing; index > 0; index--, point >>= 6) {
        bytes[index] = (char)(0x80 | (point & 0x3F));
    }
    bytes[0] = (char)(utf8_leads[trailing] | point);
    return true;
}

static token read_string(decoder *d) {
    static const char letters[] = "\"\\/btnfr", bytes[] = "\"\\/\b\t\n\f\r";
    buffer *result = &d->sandbox->scratch;
    size_t mark = result->count;
    for (d->next++;;) {
        size_t count = strcspn(d->next, "\"\\");
        append(d->sandbox, result, d->next, count);
        charge_bytes(d->sandbox, count);
        d->next += count;
        if (*d->next == '"') break;
        if (!*d->next) return invalid(d, "unexpected end of string");
        const char *letter = memchr(letters, d->next[1], sizeof letters - 1);
        if (letter) {
            append_byte(d->sandbox, result, bytes[letter - letters]);
            d->next += 2;
        } else if (d->next[1] != 'u') {
            return invalid(d, "invalid escape code");
        } else if (!read_unicode_escape(d)) {
            return invalid(d, "invalid unicode escape code");
        }
    }
    d->next++;
    push_scratch(d->L, mark);
    return STRING;
}

// `strtod` reads these forms, but JSON does not have them.
static bool is_extended_number(const char *text) {
    if (*text == '+') return true;
    if (*text == '-') text++;
    if (*text == '0') return (text[1] | 0x20) == 'x' || isdigit((uint8_t)text[1]);
    return !strncasecmp(text, "inf", 3) || !strncasecmp(text, "nan", 3);
}

static token read_number(decoder *d) {
    bool is_plain = *d->next == '-' || isdigit((uint8_t)*d->next);
    bool is_allowed = d->settings->decodes_invalid_numbers
        ? is_plain || is_extended_number(d->next)
        : is_plain && !is_extended_number(d->next);
    if (!is_allowed) return invalid(d, is_plain ? "invalid number" : "invalid token");
    char *end;
    double value = strtod(d->next, &end);
    if (end == d->next) return invalid(d, "invalid number");
    d->next = end;
    lua_pushnumber(d->L, value);
    return NUMBER;
}

static bool skip_word(decoder *d, const char *word) {
    if (*d->next != *word || strncmp(d->next, word, strlen(word))) return false;
    d->next += strlen(word);
    return true;
}

// Pushes the value of a token that has one.
static token read_token(decoder *d) {
    charge(d->sandbox, 4);
    while (*d->next == ' ' || *d->next == '\n' || *d->next == '\t' || *d->next == '\r') d->next++;
    d->place = d->next;
    if (*d->next == '"') return read_string(d);
    if (!*d->next) return END;
    for (token kind = OBJECT_BEGIN; kind <= COMMA; kind++) {
        if (*d->next != punctuation[kind]) continue;
        d->next++;
        return kind;
    }
    if (skip_word(d, "true") || skip_word(d, "false")) {
        lua_pushboolean(d->L, *d->place == 't');
        return BOOLEAN;
    }
    if (!skip_word(d, "null")) return read_number(d);
    lua_pushlightuserdata(d->L, NULL);
    return NULL_VALUE;
}

static void expect(decoder *d, bool is_right, const char *expected, token found) {
    if (is_right) return;
    luaL_error(
        d->L, "Expected %s but found %s at character %d", expected,
        found == INVALID ? d->fault : token_names[found], (int)(d->place - d->text + 1));
}

static void finish_value(decoder *d, token first);

// Reads behind an element. Returns false at the end, and otherwise the next element's first token.
static bool has_more(decoder *d, token *next, token closing, const char *expected) {
    token found = read_token(d);
    if (found == closing) return false;
    expect(d, found == COMMA, expected, found);
    *next = read_token(d);
    return true;
}

static void read_members(decoder *d) {
    token next = read_token(d);
    if (next == OBJECT_END) return;
    do {
        expect(d, next == STRING, "object key string", next);
        next = read_token(d);
        expect(d, next == COLON, "colon", next);
        finish_value(d, read_token(d));
        lua_rawset(d->L, -3);
    } while (has_more(d, &next, OBJECT_END, "comma or object end"));
}

static void read_elements(decoder *d) {
    token next = read_token(d);
    if (next == ARRAY_END) return;
    int count = 0;
    do {
        finish_value(d, next);
        lua_rawseti(d->L, -2, ++count);
    } while (has_more(d, &next, ARRAY_END, "comma or array end"));
}

// Leaves the value that starts with this token on the stack.
static void finish_value(decoder *d, token first) {
    if (first >= STRING && first <= NULL_VALUE) return;
    expect(d, first == OBJECT_BEGIN || first == ARRAY_BEGIN, "value", first);
    // Lua's stack bounds the recursion, whatever the setting says.
    if (++d->depth > d->settings->decode_depth_limit || !lua_checkstack(d->L, 3)) {
        luaL_error(
            d->L, "Found too many nested data structures (%d) at character %d", d->depth,
            (int)(d->next - d->text));
    }
    lua_newtable(d->L);
    if (first == OBJECT_BEGIN) {
        read_members(d);
    } else {
        read_elements(d);
    }
    d->depth--;
}

int json_decode(lua_State *L) {
    luaL_argcheck(L, lua_gettop(L) == 1, 1, "expected 1 argument");
    size_t count;
    const char *text = luaL_checklstring(L, 1, &count);
    if (count >= 2 && (!text[0] || !text[1])) {
        return luaL_error(L, "JSON parser does not support UTF-16 or UTF-32");
    }
    decoder d = {
        .L = L,
        .sandbox = sandbox_of(L),
        .settings = lua_touserdata(L, lua_upvalueindex(1)),
        .text = text,
        .next = text,
    };
    finish_value(&d, read_token(&d));
    token last = read_token(&d);
    expect(&d, last == END, "the end", last);
    return 1;
}
