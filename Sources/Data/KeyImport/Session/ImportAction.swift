package import EmberCluster

/// A connection of an import or an export. A later one for the same purpose has a higher number.
package struct ImportLink: Hashable, Sendable {
    enum Purpose: Hashable, Sendable {
        /// The feed of a source.
        case stream(Int)
        /// Reads values of keys that have changed at a source.
        case values(Int)
        /// A primary of the target.
        case target(Int)
    }

    let purpose: Purpose
    let number: Int

    /// Whether keys are written to the server at the other end.
    package var leadsToTarget: Bool { if case .target = purpose { true } else { false } }
}

/// What an ``ImportSession`` asks its owner to do, in order.
package enum ImportAction: Hashable, Sendable {
    case open(ImportLink, ImportAddress)
    /// Read the RDB file of the import, as if it came over this link.
    case openFile(ImportLink)
    case send(ImportLink, [UInt8])
    /// Closes the connection. Nothing more is reported of it.
    case close(ImportLink)
    /// Whether to read from the connection.
    case read(ImportLink, Bool)
    case end(ImportEnd)
}

package enum ImportEnd: Hashable, Sendable {
    /// The cluster has every key of the files.
    case finished
    /// Keys may be missing in the cluster. The copy must begin anew.
    case anew(String)
    case failed(ImportError)
}

/// The two clocks of a node at one moment.
package struct ImportTime: Hashable, Sendable {
    package let instant: Instant
    package let unixMilliseconds: Int64

    package init(_ instant: Instant, unixMilliseconds: Int64) {
        self.instant = instant
        self.unixMilliseconds = unixMilliseconds
    }
}
