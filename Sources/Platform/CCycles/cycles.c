#include "cycles.h"

#include <stdio.h>
#include <string.h>

bool ember_cycles_are_steady(void) {
    FILE *file = fopen("/sys/devices/system/clocksource/clocksource0/current_clocksource", "re");
    if (file == NULL) return false;
    char name[32] = "";
    bool is_read = fgets(name, sizeof name, file) != NULL;
    fclose(file);
    return is_read && ember_cycles() != 0
        && (strcmp(name, "tsc\n") == 0 || strcmp(name, "arch_sys_counter\n") == 0);
}
