// What this process does when it crashes (see "A crash ends the process at once" in
// Platform/DESIGN.md). It is written in C, because a signal handler may not use the Swift runtime.
#ifndef EMBER_CRASH_H
#define EMBER_CRASH_H

#include <stdbool.h>

/// From now on, each signal that would dump core writes the signal and a backtrace to standard
/// error, and then ends the process. Call this once. A stack overflow is reported only on the
/// calling thread and on those that start later.
///
/// Unless `dumps_core`, the memory of this process and of its children goes into no core dump.
/// Otherwise the system's settings decide. `is_json` chooses the format of the log.
void ember_crash_install(bool dumps_core, bool is_json);

#endif
