// A small process that watches this one and sends its last message when it dies (see "Leases" in
// ClusterEngine/DESIGN.md).
//
// It is forked and not started as a program of its own, so that it shares all memory with this
// process and needs almost none itself. That is why it is written in C: the child of a fork may not
// use the Swift runtime.
//
// A fork of a grown process would stall it and keep a copy of all its keys. So a lost witness is
// replaced by this program under another name, which becomes a witness before `main` begins.
#ifndef EMBER_CWITNESS_H
#define EMBER_CWITNESS_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <sys/socket.h>
#include <sys/types.h>

enum {
    /// The longest message; a datagram that no network splits.
    EMBER_WITNESS_MESSAGE = 1400,
    /// The most receivers.
    EMBER_WITNESS_RECEIVERS = 64,
    /// The most sockets that it holds.
    EMBER_WITNESS_SOCKETS = 64,
    /// Bytes before a sealed message, and of its key; see SealedDatagram.swift.
    EMBER_WITNESS_HEADER = 33,
    EMBER_WITNESS_KEY = 32,
};

struct ember_witness;

/// Starts the witness. Call this early: what this process changes later in memory that it has now
/// stays in the witness as it was.
///
/// `arguments` are those of `main`, whose place the witness uses for a name of its own.
///
/// Returns NULL if the system gives no memory or no process descriptor. If it gives no process, the
/// witness does not run.
struct ember_witness *ember_witness_start(int argument_count, char **arguments);

/// Replaces the last message. Nothing is sent while this process lives. One thread at a time.
///
/// Unless `checksum_position` is negative, the witness writes the offset into the last eight bytes,
/// and a CRC32C at that position. Unless `key` is NULL, it then seals the message behind `header`.
void ember_witness_set_notice(
    struct ember_witness *witness, const void *message, size_t byte_count,
    ptrdiff_t checksum_position, const uint8_t *header, const uint8_t *key,
    const struct sockaddr_storage *receivers, size_t receiver_count);

/// Replaces the sockets that stay open for a second when this process dies. One thread at a time.
/// Returns whether all of them are held.
bool ember_witness_hold(struct ember_witness *witness, const int *sockets, size_t count);

/// Any thread may call this.
void ember_witness_set_offset(struct ember_witness *witness, uint64_t offset);

/// Whether the witness still runs. One that was stopped is continued.
bool ember_witness_is_running(struct ember_witness *witness);

/// Ends the witness without a message.
void ember_witness_dismiss(struct ember_witness *witness);

/// Starts another witness if none runs.
void ember_witness_replace(struct ember_witness *witness);

/// Installs the crash handler (see "A crash ends the process at once" in Platform/DESIGN.md). From
/// now on, each signal that would dump core writes the signal and a backtrace to standard error,
/// and then ends the process. Call this once. A stack overflow is reported only on the calling
/// thread and on those that start later.
///
/// Unless `dumps_core`, the memory of this process and of its children goes into no core dump.
/// Otherwise the system's settings decide. `is_json` chooses the format of the log.
void ember_crash_install(bool dumps_core, bool is_json);

#endif
