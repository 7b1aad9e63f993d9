#include "numbers.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

ember_scanned_double ember_scan_double(const void *text, long count) {
    char small[128];
    char *copy = count < (long)sizeof small ? small : malloc(count + 1);
    if (copy == NULL) abort();
    if (count > 0) memcpy(copy, text, count);
    copy[count] = 0;
    char *end;
    errno = 0;
    double value = strtod(copy, &end);
    ember_scanned_double scanned = {value, end - copy, errno == ERANGE};
    if (copy != small) free(copy);
    return scanned;
}

// Writes at least `width` digits. Returns their number.
static int write_digits(uint64_t value, int width, char *target) {
    char digits[20];
    int start = sizeof digits;
    for (; value > 0 || width > 0; value /= 10, width--) digits[--start] = '0' + value % 10;
    memcpy(target, digits + start, sizeof digits - start);
    return sizeof digits - start;
}

// `%.17Lf` by integer arithmetic, for a value that fits into 63 bits before the point and 128 bits
// behind it. Otherwise returns 0. One short request can ask for two million coordinates, which
// take `printf` seconds.
static long write_17_places(long double value, char *target) {
    const uint64_t scale = 100000000000000000;
    long double rest = fabsl(value);
    if (!(rest < 0x1p63L)) return 0;
    // These steps are exact.
    uint64_t whole = rest;
    rest = (rest - whole) * 0x1p64L;
    uint64_t high = rest;
    rest = (rest - high) * 0x1p64L;
    uint64_t low = rest;
    if (rest != low) return 0;

    unsigned __int128 tail = (unsigned __int128)low * scale;
    unsigned __int128 scaled = (unsigned __int128)high * scale + (tail >> 64);
    uint64_t places = scaled >> 64, remainder = scaled, half = 1ULL << 63;
    bool is_tie = remainder == half && (uint64_t)tail == 0;
    places += is_tie ? places % 2 : remainder >= half;

    long count = 0;
    if (signbit(value)) target[count++] = '-';
    count += write_digits(whole + places / scale, 1, target + count);
    target[count++] = '.';
    return count + write_digits(places % scale, 17, target + count);
}

static long write_fixed(long double value, char *target) {
    long count = write_17_places(value, target);
    if (count == 0) count = snprintf(target, EMBER_FIXED_BYTES, "%.17Lf", value);
    while (target[count - 1] == '0') count--;
    if (target[count - 1] == '.') count--;
    if (count != 2 || memcmp(target, "-0", 2) != 0) return count;
    target[0] = '0';
    return 1;
}

long ember_write_fixed(double value, void *target) { return write_fixed(value, target); }

long ember_write_six_places(double value, void *target) {
    return snprintf(target, EMBER_FIXED_BYTES, "%f", value);
}

static bool parse_long_double(const char *text, long count, long double *value) {
    char copy[EMBER_FIXED_BYTES];
    if (count == 0 || count >= EMBER_FIXED_BYTES || isspace((unsigned char)text[0])) return false;
    memcpy(copy, text, count);
    copy[count] = 0;
    char *end;
    errno = 0;
    *value = strtold(copy, &end);
    bool is_lost = errno == ERANGE && (isinf(*value) || *value == 0);
    return end == copy + count && !is_lost && !isnan(*value);
}

long ember_add_floats(
    const void *left, long left_count, const void *right, long right_count, void *target) {
    long double first, second;
    if (!parse_long_double(right, right_count, &second)) return EMBER_INVALID_RIGHT;
    if (!parse_long_double(left, left_count, &first)) return EMBER_INVALID_LEFT;
    long double sum = first + second;
    return isfinite(sum) ? write_fixed(sum, target) : EMBER_SUM_NOT_FINITE;
}

double ember_sin(double value) { return sin(value); }
double ember_cos(double value) { return cos(value); }
double ember_asin(double value) { return asin(value); }
