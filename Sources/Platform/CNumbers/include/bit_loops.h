// Loops over bitmaps and over the registers of a HyperLogLog. They are in C because the C compiler
// can build a function for several processors and choose among them at start, which Swift cannot.
// All are pure, and no pointer needs an alignment.
#ifndef EMBER_BIT_LOOPS_H
#define EMBER_BIT_LOOPS_H

// The number of ones in `count` words of eight bytes.
long ember_count_ones(const void *words, long count);

typedef enum { EMBER_AND, EMBER_OR, EMBER_XOR, EMBER_NOT } ember_bit_operation;

// Combines `count` bytes. `EMBER_NOT` inverts `left`. The target may be the same as `left`, but
// must not overlap a source in any other way.
void ember_combine_bits(
    ember_bit_operation operation, void *target, const void *left, const void *right, long count);

// Below, `registers` has one byte for each register, and `dense` has six bits for each.
#define EMBER_REGISTER_COUNT 16384

// Raises each register to its value in `dense`.
void ember_raise_registers(void *registers, const void *dense);

// No register may exceed 63.
void ember_pack_registers(void *dense, const void *registers);

// The number of registers that have this value.
long ember_count_registers(const void *registers, unsigned char value);

#endif
