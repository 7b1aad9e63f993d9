// A matcher for the patterns of Lua 5.1 (reference manual, 5.4.1). Lua's own matcher can
// backtrack for ever without reaching the hook, and can overflow the C stack.
#ifndef EMBER_LUA_PATTERN_H
#define EMBER_LUA_PATTERN_H

#include "sandbox.h"

#pragma GCC visibility push(hidden)

// The lengths of captures that are not text.
enum { CAPTURE_OPEN = -1, CAPTURE_POSITION = -2 };

typedef struct {
    const char *start;
    ptrdiff_t length;
} capture;

typedef struct {
    lua_State *L;
    ember_lua *sandbox;
    const char *subject;
    const char *subject_end;
    int depth;
    int capture_count;
    capture captures[LUA_MAXCAPTURES];
} matcher;

void start_matcher(matcher *m, lua_State *L, const char *subject, size_t count);

// Returns the end of the match that starts at `text`, or null. A zero byte ends the pattern.
const char *match_at(matcher *m, const char *text, const char *pattern);

#pragma GCC visibility pop

#endif
