// The last lines of a crashed process, in the formats of LineLogHandler.swift. The heap may be
// corrupt and any lock may be taken, so nothing here allocates. The lines have addresses of code,
// and no contents of memory or registers, which could be keys or secrets.
#define _GNU_SOURCE
#include <dlfcn.h>
#include <execinfo.h>
#include <link.h>
#include <poll.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/prctl.h>
#include <time.h>
#include <unistd.h>

#include "crash_parts.h"

enum { FRAME_LIMIT = 48 };

static bool is_json;

/// A pipe that is not full takes 4,096 bytes at once. The limit on frames keeps a line shorter.
struct line {
    size_t length;
    char text[4096];
};

__attribute__((format(printf, 2, 3))) static void add(struct line *line, const char *format, ...) {
    size_t room = sizeof(line->text) - line->length;
    va_list values;
    va_start(values, format);
    int count = vsnprintf(line->text + line->length, room, format, values);
    va_end(values);
    if (count > 0 && (size_t)count < room) line->length += (size_t)count;
}

/// Adds the beginning of a name, with `?` for each character that would need escaping.
static void add_name(struct line *line, const char *name) {
    for (size_t index = 0; index < 40 && name[index] != 0; index++) {
        char next = name[index];
        add(line, "%c", next < ' ' || next > '~' || next == '"' || next == '\\' ? '?' : next);
    }
}

static int days_of_year(int year) {
    return year % 4 == 0 && (year % 100 != 0 || year % 400 == 0) ? 366 : 365;
}

/// `gmtime_r` would take a lock.
static void add_time(struct line *line) {
    struct timespec now;
    clock_gettime(CLOCK_REALTIME, &now);
    long day = now.tv_sec / 86400;
    long second = now.tv_sec % 86400;
    int year = 1970;
    while (day >= days_of_year(year)) day -= days_of_year(year++);
    int february = days_of_year(year) == 366 ? 29 : 28;
    int lengths[] = {31, february, 31, 30, 31, 30, 31, 31, 30, 31, 30, 31};
    int month = 0;
    while (day >= lengths[month]) day -= lengths[month++];
    add(line, "%d-%02d-%02ldT%02ld:%02ld:%02ld.%03ldZ", year, month + 1, day + 1, second / 3600,
        second / 60 % 60, second % 60, now.tv_nsec / 1000000);
}

static void begin(struct line *line, const char *message) {
    line->length = 0;
    if (is_json) add(line, "{\"time\":\"");
    add_time(line);
    add(line, is_json ? "\",\"level\":\"critical\",\"message\":\"%s\"" : " critical %s", message);
}

/// The value and its closing quote have to follow.
static void begin_field(struct line *line, const char *name) {
    add(line, is_json ? ",\"%s\":\"" : " %s=\"", name);
}

/// A reader of the log that has stalled must not delay the failover, so it gets nothing.
static void end(struct line *line) {
    add(line, is_json ? "}\n" : "\n");
    struct pollfd log = {.fd = STDERR_FILENO, .events = POLLOUT};
    if (poll(&log, 1, 0) == 1 && log.revents == POLLOUT) {
        (void)!write(STDERR_FILENO, line->text, line->length);
    }
}

/// As `FILE+0xOFFSET`, with the offset that `addr2line` takes.
static void add_frame(struct line *line, const char *address) {
    Dl_info info;
    struct link_map *file;
    if (dladdr1(address, &info, (void **)&file, RTLD_DL_LINKMAP) == 0) {
        add(line, "%p", address);
        return;
    }
    add_name(line, basename(info.dli_fname));
    add(line, "+%#lx", (unsigned long)address - file->l_addr);
}

void ember_crash_prepare_report(bool wants_json) {
    is_json = wants_json;
    void *frame;
    backtrace(&frame, 1);
}

// The count of the frames to skip includes this function's.
__attribute__((noinline)) void ember_crash_report(const char *signal_name, const siginfo_t *info) {
    struct line line;
    char thread[16] = "";
    prctl(PR_GET_NAME, thread);
    begin(&line, "the node has crashed");
    begin_field(&line, "signal");
    add(&line, "%s\"", signal_name);
    bool is_fault = info->si_code > 0;
    begin_field(&line, is_fault ? "address" : "sender_pid");
    if (is_fault) add(&line, "%#lx\"", (unsigned long)info->si_addr);
    else add(&line, "%d\"", info->si_pid);
    begin_field(&line, "thread");
    add_name(&line, thread);
    add(&line, "\"");
    // A corrupt stack may end the process in the unwinder, so this line goes first.
    end(&line);

    // This function, the handler, and the code that returns from a handler.
    enum { SKIPPED = 3 };
    void *frames[SKIPPED + FRAME_LIMIT];
    int count = backtrace(frames, SKIPPED + FRAME_LIMIT);
    begin(&line, "backtrace of the crash");
    begin_field(&line, "frames");
    for (int index = SKIPPED; index < count; index++) {
        if (index > SKIPPED) add(&line, " ");
        // A return address is behind its call, and so may belong to the next line or function.
        add_frame(&line, (const char *)frames[index] - (index > SKIPPED));
    }
    add(&line, "\"");
    end(&line);
}
