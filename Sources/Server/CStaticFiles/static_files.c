// To serve another file, embed it and give it a row. The compiler lists the embedded files among its
// inputs, so a build notices when one changes.
#include "static_files.h"

#pragma clang diagnostic ignored "-Wc23-extensions"

static const unsigned char contract[] = {
#embed "../../../openapi/openapi.json"
};
static const unsigned char docs_page[] = {
#embed "../../../openapi/docs/index.html"
};
static const unsigned char docs_style[] = {
#embed "../../../openapi/docs/docs.css"
};
static const unsigned char docs_icon[] = {
#embed "../../../openapi/docs/icon.svg"
};
static const unsigned char docs_main[] = {
#embed "../../../openapi/docs/main.js"
};
static const unsigned char docs_contract[] = {
#embed "../../../openapi/docs/contract.js"
};
static const unsigned char docs_dom[] = {
#embed "../../../openapi/docs/dom.js"
};
static const unsigned char docs_reference[] = {
#embed "../../../openapi/docs/reference.js"
};
static const unsigned char docs_request[] = {
#embed "../../../openapi/docs/request.js"
};

#define JSON "application/json"
#define HTML "text/html; charset=utf-8"
#define CSS "text/css; charset=utf-8"
#define SCRIPT "text/javascript; charset=utf-8"
#define SVG "image/svg+xml"
#define ROW(name, media_type, bytes) {name, media_type, bytes, sizeof bytes}

static const struct ember_static_file files[] = {
    ROW("openapi.json", JSON, contract),
    ROW("docs/index.html", HTML, docs_page),
    ROW("docs/docs.css", CSS, docs_style),
    ROW("docs/icon.svg", SVG, docs_icon),
    ROW("docs/main.js", SCRIPT, docs_main),
    ROW("docs/contract.js", SCRIPT, docs_contract),
    ROW("docs/dom.js", SCRIPT, docs_dom),
    ROW("docs/reference.js", SCRIPT, docs_reference),
    ROW("docs/request.js", SCRIPT, docs_request),
};

const size_t ember_static_file_count = sizeof files / sizeof files[0];

struct ember_static_file ember_static_file_at(size_t index) { return files[index]; }
