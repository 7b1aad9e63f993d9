#ifndef EMBER_CXXHASH_SHIM_H
#define EMBER_CXXHASH_SHIM_H

#include <xxhash.h>

#endif
