#include "contract.h"

// The compiler lists the embedded file among its inputs, so a build notices when it changes.
#pragma clang diagnostic ignored "-Wc23-extensions"
static const unsigned char contract[] = {
#embed "../../../openapi/openapi.json"
};

const size_t ember_contract_size = sizeof contract;

const void *ember_contract_start(void) { return contract; }
