// The contract of the REST API, `openapi/openapi.json`, as bytes of the program.
#ifndef EMBER_CCONTRACT_H
#define EMBER_CCONTRACT_H

#include <stddef.h>

extern const size_t ember_contract_size;

/// The first byte of the contract.
const void *ember_contract_start(void);

#endif
