// libyaml, which parses the file of `emberctl apply`.
#ifndef EMBER_CYAML_SHIM_H
#define EMBER_CYAML_SHIM_H

#include <yaml.h>

#endif
