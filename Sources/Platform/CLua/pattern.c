#include "pattern.h"

#include <ctype.h>

// Each capture and each quantifier that has a choice takes one level of the C stack.
enum { DEPTH_LIMIT = 200 };

// The part of a pattern that matches one byte: `a`, `.`, `%d` or `[^a-z]`.
typedef struct {
    const char *start;
    const char *end;
} item;

static const char *match_rest(matcher *m, const char *text, const char *pattern);

static item read_item(matcher *m, const char *pattern) {
    const char *end = pattern + 1;
    if (*pattern == '%') {
        if (!*end++) luaL_error(m->L, "malformed pattern (ends with '%%')");
    } else if (*pattern == '[') {
        if (*end == '^') end++;
        // The first member may be `]`.
        do {
            if (!*end) luaL_error(m->L, "malformed pattern (missing ']')");
            end += end[0] == '%' && end[1] ? 2 : 1;
        } while (*end != ']');
        end++;
    }
    charge(m->sandbox, (size_t)(end - pattern));
    return (item){pattern, end};
}

// Tests a byte against `%letter`. An upper-case letter names the complement of its class.
static bool is_in_class(uint8_t byte, uint8_t letter) {
    bool is_member;
    switch (letter | 0x20) {
    case 'a': is_member = isalpha(byte); break;
    case 'c': is_member = iscntrl(byte); break;
    case 'd': is_member = isdigit(byte); break;
    case 'l': is_member = islower(byte); break;
    case 'p': is_member = ispunct(byte); break;
    case 's': is_member = isspace(byte); break;
    case 'u': is_member = isupper(byte); break;
    case 'w': is_member = isalnum(byte); break;
    case 'x': is_member = isxdigit(byte); break;
    case 'z': is_member = byte == 0; break;
    default: return byte == letter;
    }
    return letter & 0x20 ? is_member : !is_member;
}

static bool is_in_set(uint8_t byte, item set) {
    const uint8_t *member = (const uint8_t *)set.start + 1, *end = (const uint8_t *)set.end - 1;
    bool is_complement = *member == '^';
    if (is_complement) member++;
    bool is_member = false;
    while (member < end && !is_member) {
        if (member[0] == '%') {
            is_member = is_in_class(byte, member[1]);
            member += 2;
        } else if (member[1] == '-' && member + 2 < end) {
            is_member = member[0] <= byte && byte <= member[2];
            member += 3;
        } else {
            is_member = byte == *member++;
        }
    }
    return is_member != is_complement;
}

static inline bool accepts(matcher *m, item it, const char *text) {
    if (text == m->subject_end) return false;
    charge(m->sandbox, (size_t)(it.end - it.start));
    switch (*it.start) {
    case '.': return true;
    case '%': return is_in_class((uint8_t)*text, (uint8_t)it.start[1]);
    case '[': return is_in_set((uint8_t)*text, it);
    default: return *text == *it.start;
    }
}

// Matches the rest of the pattern as one of several choices.
static const char *attempt(matcher *m, const char *text, const char *pattern) {
    if (++m->depth > DEPTH_LIMIT) luaL_error(m->L, "pattern too complex");
    charge(m->sandbox, 1);
    const char *end = match_rest(m, text, pattern);
    m->depth--;
    return end;
}

// `*`, and `+` after its first byte.
static const char *match_longest(matcher *m, const char *text, item it) {
    const char *last = text;
    while (accepts(m, it, last)) last++;
    for (;; last--) {
        const char *end = attempt(m, last, it.end + 1);
        if (end || last == text) return end;
    }
}

// `-`.
static const char *match_shortest(matcher *m, const char *text, item it) {
    for (;; text++) {
        const char *end = attempt(m, text, it.end + 1);
        if (end || !accepts(m, it, text)) return end;
    }
}

static const char *open_capture(matcher *m, const char *text, const char *pattern) {
    if (m->capture_count == LUA_MAXCAPTURES) luaL_error(m->L, "too many captures");
    bool is_position = pattern[1] == ')';
    ptrdiff_t length = is_position ? CAPTURE_POSITION : CAPTURE_OPEN;
    m->captures[m->capture_count++] = (capture){text, length};
    const char *end = attempt(m, text, pattern + (is_position ? 2 : 1));
    if (!end) m->capture_count--;
    return end;
}

static const char *close_capture(matcher *m, const char *text, const char *pattern) {
    int index = m->capture_count - 1;
    while (index >= 0 && m->captures[index].length != CAPTURE_OPEN) index--;
    if (index < 0) luaL_error(m->L, "invalid pattern capture");
    m->captures[index].length = text - m->captures[index].start;
    const char *end = attempt(m, text, pattern + 1);
    if (!end) m->captures[index].length = CAPTURE_OPEN;
    return end;
}

// `%bxy`, where `pair` points to x.
static const char *skip_balanced(matcher *m, const char *text, const char *pair) {
    if (!pair[0] || !pair[1]) luaL_error(m->L, "unbalanced pattern");
    if (text == m->subject_end || *text != pair[0]) return NULL;
    size_t open = 1;
    while (++text < m->subject_end) {
        charge(m->sandbox, 1);
        if (*text == pair[1]) {
            if (--open == 0) return text + 1;
        } else if (*text == pair[0]) {
            open++;
        }
    }
    return NULL;
}

// `%1` to `%9`.
static const char *skip_repetition(matcher *m, const char *text, int index) {
    if (index < 0 || index >= m->capture_count || m->captures[index].length == CAPTURE_OPEN) {
        luaL_error(m->L, "invalid capture index");
    }
    capture earlier = m->captures[index];
    if (earlier.length < 0 || earlier.length > m->subject_end - text) return NULL;
    charge_bytes(m->sandbox, (size_t)earlier.length);
    return memcmp(earlier.start, text, (size_t)earlier.length) ? NULL : text + earlier.length;
}

// `%f[set]`. A zero byte counts as standing before and behind the subject.
static bool is_frontier(const matcher *m, const char *text, item set) {
    uint8_t before = text == m->subject ? 0 : (uint8_t)text[-1];
    uint8_t after = text == m->subject_end ? 0 : (uint8_t)*text;
    return !is_in_set(before, set) && is_in_set(after, set);
}

// Matches `%b`, `%f` or `%1`, and moves the pattern behind it.
static const char *skip_special(matcher *m, const char *text, const char **pattern) {
    char kind = (*pattern)[1];
    const char *rest = *pattern += 2;
    if (kind == 'b') {
        text = skip_balanced(m, text, rest);
        *pattern += 2;
        return text;
    }
    if (kind != 'f') return skip_repetition(m, text, kind - '1');
    if (*rest != '[') luaL_error(m->L, "missing '[' after '%%f' in pattern");
    item set = read_item(m, rest);
    *pattern = set.end;
    return is_frontier(m, text, set) ? text : NULL;
}

static bool is_special(const char *pattern) {
    return pattern[0] == '%'
        && (pattern[1] == 'b' || pattern[1] == 'f' || (pattern[1] >= '0' && pattern[1] <= '9'));
}

static const char *match_rest(matcher *m, const char *text, const char *pattern) {
    while (text && *pattern) {
        if (*pattern == '(') return open_capture(m, text, pattern);
        if (*pattern == ')') return close_capture(m, text, pattern);
        if (*pattern == '$' && !pattern[1]) return text == m->subject_end ? text : NULL;
        if (is_special(pattern)) {
            text = skip_special(m, text, &pattern);
            continue;
        }
        item it = read_item(m, pattern);
        switch (*it.end) {
        case '*': return match_longest(m, text, it);
        case '+': return accepts(m, it, text) ? match_longest(m, text + 1, it) : NULL;
        case '-': return match_shortest(m, text, it);
        case '?': {
            pattern = it.end + 1;
            const char *end = accepts(m, it, text) ? attempt(m, text + 1, pattern) : NULL;
            if (end) return end;
            break;
        }
        default:
            text = accepts(m, it, text) ? text + 1 : NULL;
            pattern = it.end;
        }
    }
    return text;
}

void start_matcher(matcher *m, lua_State *L, const char *subject, size_t count) {
    m->L = L;
    m->sandbox = sandbox_of(L);
    m->subject = subject;
    m->subject_end = subject + count;
}

const char *match_at(matcher *m, const char *text, const char *pattern) {
    m->depth = 0;
    m->capture_count = 0;
    return attempt(m, text, pattern);
}
