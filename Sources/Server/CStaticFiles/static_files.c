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
    {"docs/text.js", (text){
#embed "../../../openapi/docs/text.js" suffix(, 0)
    }},
    {"console/actions.js", (text){
#embed "../../../deploy/console/actions.js" suffix(, 0)
    }},
    {"console/api.js", (text){
#embed "../../../deploy/console/api.js" suffix(, 0)
    }},
    {"console/backup-actions.js", (text){
#embed "../../../deploy/console/backup-actions.js" suffix(, 0)
    }},
    {"console/backup-timeline.js", (text){
#embed "../../../deploy/console/backup-timeline.js" suffix(, 0)
    }},
    {"console/backups.js", (text){
#embed "../../../deploy/console/backups.js" suffix(, 0)
    }},
    {"console/base.css", (text){
#embed "../../../deploy/console/base.css" suffix(, 0)
    }},
    {"console/change-dialog.js", (text){
#embed "../../../deploy/console/change-dialog.js" suffix(, 0)
    }},
    {"console/charts.js", (text){
#embed "../../../deploy/console/charts.js" suffix(, 0)
    }},
    {"console/clients.js", (text){
#embed "../../../deploy/console/clients.js" suffix(, 0)
    }},
    {"console/console.css", (text){
#embed "../../../deploy/console/console.css" suffix(, 0)
    }},
    {"console/databases.js", (text){
#embed "../../../deploy/console/databases.js" suffix(, 0)
    }},
    {"console/dialog.js", (text){
#embed "../../../deploy/console/dialog.js" suffix(, 0)
    }},
    {"console/dom.js", (text){
#embed "../../../deploy/console/dom.js" suffix(, 0)
    }},
    {"console/duration.js", (text){
#embed "../../../deploy/console/duration.js" suffix(, 0)
    }},
    {"console/events.js", (text){
#embed "../../../deploy/console/events.js" suffix(, 0)
    }},
    {"console/failover.js", (text){
#embed "../../../deploy/console/failover.js" suffix(, 0)
    }},
    {"console/findings.js", (text){
#embed "../../../deploy/console/findings.js" suffix(, 0)
    }},
    {"console/format.js", (text){
#embed "../../../deploy/console/format.js" suffix(, 0)
    }},
    {"console/functions.js", (text){
#embed "../../../deploy/console/functions.js" suffix(, 0)
    }},
    {"console/icon.svg", (text){
#embed "../../../deploy/console/icon.svg" suffix(, 0)
    }},
    {"console/icons.js", (text){
#embed "../../../deploy/console/icons.js" suffix(, 0)
    }},
    {"console/index.html", (text){
#embed "../../../deploy/console/index.html" suffix(, 0)
    }},
    {"console/key-operations.js", (text){
#embed "../../../deploy/console/key-operations.js" suffix(, 0)
    }},
    {"console/key-tables.js", (text){
#embed "../../../deploy/console/key-tables.js" suffix(, 0)
    }},
    {"console/keyboard.js", (text){
#embed "../../../deploy/console/keyboard.js" suffix(, 0)
    }},
    {"console/keys.js", (text){
#embed "../../../deploy/console/keys.js" suffix(, 0)
    }},
    {"console/latency.js", (text){
#embed "../../../deploy/console/latency.js" suffix(, 0)
    }},
    {"console/live.js", (text){
#embed "../../../deploy/console/live.js" suffix(, 0)
    }},
    {"console/main.js", (text){
#embed "../../../deploy/console/main.js" suffix(, 0)
    }},
    {"console/maintenances.js", (text){
#embed "../../../deploy/console/maintenances.js" suffix(, 0)
    }},
    {"console/model.js", (text){
#embed "../../../deploy/console/model.js" suffix(, 0)
    }},
    {"console/nodes.js", (text){
#embed "../../../deploy/console/nodes.js" suffix(, 0)
    }},
    {"console/operations.js", (text){
#embed "../../../deploy/console/operations.js" suffix(, 0)
    }},
    {"console/overview.js", (text){
#embed "../../../deploy/console/overview.js" suffix(, 0)
    }},
    {"console/remedies.js", (text){
#embed "../../../deploy/console/remedies.js" suffix(, 0)
    }},
    {"console/route.js", (text){
#embed "../../../deploy/console/route.js" suffix(, 0)
    }},
    {"console/session.js", (text){
#embed "../../../deploy/console/session.js" suffix(, 0)
    }},
    {"console/settings.js", (text){
#embed "../../../deploy/console/settings.js" suffix(, 0)
    }},
    {"console/shards.js", (text){
#embed "../../../deploy/console/shards.js" suffix(, 0)
    }},
    {"console/shell.js", (text){
#embed "../../../deploy/console/shell.js" suffix(, 0)
    }},
    {"console/slot-map.js", (text){
#embed "../../../deploy/console/slot-map.js" suffix(, 0)
    }},
    {"console/slots.js", (text){
#embed "../../../deploy/console/slots.js" suffix(, 0)
    }},
    {"console/spec.js", (text){
#embed "../../../deploy/console/spec.js" suffix(, 0)
    }},
    {"console/table.js", (text){
#embed "../../../deploy/console/table.js" suffix(, 0)
    }},
    {"console/theme.js", (text){
#embed "../../../deploy/console/theme.js" suffix(, 0)
    }},
    {"console/users.js", (text){
#embed "../../../deploy/console/users.js" suffix(, 0)
    }},
    {"console/widgets.js", (text){
#embed "../../../deploy/console/widgets.js" suffix(, 0)
    }},
    {"console/zones.js", (text){
#embed "../../../deploy/console/zones.js" suffix(, 0)
    }},
};

const size_t ember_static_file_count = sizeof files / sizeof files[0];

struct ember_static_file ember_static_file_at(size_t index) { return files[index]; }
