// These planted bugs prove that Tests/System/Robustness would find real ones. They are in the code
// that the simulator replaces. Without the condition EMBER_MUTANTS, which only Tests/Mutants builds
// with, ``RuntimeMutant/isPlanted`` is the constant `false`, and the environment is never read.

import Glibc

/// A bug of a real node. The environment variable `PLANTED_BUG` names it.
package enum RuntimeMutant: String, Sendable {
    case fdatasyncMissing = "fdatasync-missing"
    case leaseTooLong = "lease-too-long"
    case eventRepeated = "event-repeated"

    /// Whether this process has this bug.
    package var isPlanted: Bool {
        #if EMBER_MUTANTS
            getenv("PLANTED_BUG").map { String(cString: $0) } == rawValue
        #else
            false
        #endif
    }
}
