#include "numbers.h"

#include <ctype.h>
#include <errno.h>
#include <math.h>
#include <stdbool.h>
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

static long write_fixed(long double value, char *target) {
    long count = snprintf(target, EMBER_FIXED_BYTES, "%.17Lf", value);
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
