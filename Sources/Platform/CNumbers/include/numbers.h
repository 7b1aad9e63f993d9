// The floating-point functions of the C library. Replies of Redis show their results to the last
// digit. All are pure, so targets that do no I/O may call them. No text ends with a zero byte.
#ifndef EMBER_NUMBERS_H
#define EMBER_NUMBERS_H

// The room for any `long double` without an exponent. Longer texts are no such number.
#define EMBER_FIXED_BYTES 5120

typedef struct {
    double value;
    // The number of bytes that belong to the number.
    long count;
    _Bool is_out_of_range;
} ember_scanned_double;

// `strtod`.
ember_scanned_double ember_scan_double(const void *text, long count);

// `%.17f` without trailing zeros, for a finite value. Returns the number of bytes.
long ember_write_fixed(double value, void *target);

// `%f`, into `EMBER_FIXED_BYTES`. Returns the number of bytes.
long ember_write_six_places(double value, void *target);

enum {
    EMBER_INVALID_LEFT = -1,
    EMBER_INVALID_RIGHT = -2,
    EMBER_SUM_NOT_FINITE = -3,
};

// Adds two texts as `long double`, and writes the sum as `ember_write_fixed` does. Returns the
// number of bytes, or one of the errors above.
long ember_add_floats(
    const void *left, long left_count, const void *right, long right_count, void *target);

double ember_sin(double value);
double ember_cos(double value);
double ember_asin(double value);

#endif
