// The checksums of Intel's storage library, which use the instructions that the processor has.
#ifndef EMBER_CISAL_SHIM_H
#define EMBER_CISAL_SHIM_H

#include <isa-l/crc.h>
#include <isa-l/crc64.h>

#endif
