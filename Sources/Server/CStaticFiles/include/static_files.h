// The files that the HTTP port serves, as bytes of the program.
#ifndef EMBER_STATIC_FILES_H
#define EMBER_STATIC_FILES_H

#include <stddef.h>

struct ember_static_file {
    /// Its path in a URL, without the first slash.
    const char *name;
    /// Its content, which ends with the first NUL.
    const unsigned char *text;
};

extern const size_t ember_static_file_count;

/// `index` is below `ember_static_file_count`.
struct ember_static_file ember_static_file_at(size_t index);

#endif
