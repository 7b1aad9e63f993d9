// What the files of the crash handler share.
#ifndef EMBER_CRASH_PARTS_H
#define EMBER_CRASH_PARTS_H

#include <signal.h>
#include <stdbool.h>

/// Loads the unwinder, which a signal handler cannot do.
void ember_crash_prepare_report(bool is_json);

/// Writes two lines to the log: the signal, and the backtrace of the calling thread.
void ember_crash_report(const char *signal_name, const siginfo_t *info);

/// Gives the calling thread, and each thread that starts later, a stack for signal handlers.
void ember_crash_provide_stacks(void);

#endif
