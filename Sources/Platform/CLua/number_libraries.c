// Guards for `math` and for Debian's `bit`.
#include <math.h>

#include "sandbox.h"

// Redis uses the generator of POSIX' `lrand48`, so a seed gives the same numbers on every system.
static double next_fraction(ember_lua *sandbox) {
    sandbox->random_state = (sandbox->random_state * 0x5DEECE66D + 11) & 0xFFFFFFFFFFFF;
    return (double)((sandbox->random_state >> 17) % INT32_MAX) / INT32_MAX;
}

static int random_number(lua_State *L) {
    double fraction = next_fraction(sandbox_of(L));
    int count = lua_gettop(L);
    if (count > 2) return luaL_error(L, "wrong number of arguments");
    if (count == 0) {
        lua_pushnumber(L, fraction);
        return 1;
    }
    double low = count == 2 ? luaL_checkint(L, 1) : 1, high = luaL_checkint(L, count);
    luaL_argcheck(L, low <= high, count, "interval is empty");
    lua_pushnumber(L, floor(fraction * (high - low + 1)) + low);
    return 1;
}

static int seed_random(lua_State *L) {
    sandbox_of(L)->random_state = (uint64_t)(uint32_t)luaL_checkint(L, 1) << 16 | 0x330E;
    return 0;
}

void guard_math(lua_State *L) {
    static const luaL_Reg replacements[] = {
        {"random", random_number},
        {"randomseed", seed_random},
        {NULL, NULL},
    };
    luaL_register(L, NULL, replacements);
    meter_arguments(L, "max");
    meter_arguments(L, "min");
}

// The library negates the width, which overflows for -2^31 (CVE-2024-31449).
static int to_hex(lua_State *L) {
    if (!lua_isnone(L, 2)) {
        // The sum has the number modulo 2^32 in its low bits, as the library reads it.
        int32_t width = (int32_t)(double_bits){.value = luaL_checknumber(L, 2) + 0x1.8p52}.bits;
        lua_pushinteger(L, width < -8 ? -8 : width);
        lua_replace(L, 2);
    }
    return call_original(L);
}

void guard_bit(lua_State *L) {
    wrap_function(L, "tohex", to_hex);
    meter_arguments(L, "band");
    meter_arguments(L, "bor");
    meter_arguments(L, "bxor");
}
