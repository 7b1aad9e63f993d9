// To serve another file, give it a row. The compiler lists the embedded files among its inputs, so a
// build notices when one changes. The bytes lie in read-only pages of the program, which the kernel
// loads only when they are read.
#include "static_files.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

typedef const unsigned char text[];

static const struct ember_static_file files[] = {
    {"openapi.json", (text){
#embed "../../../openapi/openapi.json" suffix(, 0)
    }},
    {"docs/contract.js", (text){
#embed "../../../openapi/docs/contract.js" suffix(, 0)
    }},
    {"docs/docs.css", (text){
#embed "../../../openapi/docs/docs.css" suffix(, 0)
    }},
    {"docs/dom.js", (text){
#embed "../../../openapi/docs/dom.js" suffix(, 0)
    }},
    {"docs/index.html", (text){
#embed "../../../openapi/docs/index.html" suffix(, 0)
    }},
    {"docs/main.js", (text){
#embed "../../../openapi/docs/main.js" suffix(, 0)
    }},
    {"docs/reference.js", (text){
#embed "../../../openapi/docs/reference.js" suffix(, 0)
    }},
    {"docs/request.js", (text){
#embed "../../../openapi/docs/request.js" suffix(, 0)
    }},
    {"console/icon.svg", (text){
#embed "../../../deploy/console/icon.svg" suffix(, 0)
    }},
    {"console/index.html", (text){
#embed "../../../deploy/console/index.html" suffix(, 0)
    }},
};

const size_t ember_static_file_count = sizeof files / sizeof files[0];

struct ember_static_file ember_static_file_at(size_t index) { return files[index]; }
