#ifndef EMBER_CZSTD_SHIM_H
#define EMBER_CZSTD_SHIM_H

#include <zstd.h>

#endif
