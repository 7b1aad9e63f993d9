package import EmberCluster

/// A command that was slow or very large, and the client that sent it. It has no secrets.
package struct LoggedCommand: Equatable, Sendable {
    /// The limits of Redis for the words of one entry.
    package static let wordLimit = 32
    package static let wordByteLimit = 128
    /// A longer key is cut, but keeps one more byte.
    package static let keyByteLimit = 1_024

    /// In lower case, such as `get` or `config|set`.
    package var name = ""
    /// The SHA-1 of the script, or the name of the function.
    package var script: String?
    /// The first key, and its slot.
    package var key: [UInt8]?
    package var slot: HashSlot?
    /// The beginning of the request, with the command's name, as `SLOWLOG GET` shows it.
    package var words: [[UInt8]] = []
    package var requestByteCount = 0
    /// 0 for a command that has answered later.
    package var replyByteCount = 0
    package var duration = Duration.zero
    /// In Unix milliseconds.
    package var endedAt: Int64 = 0
    package var clientID: UInt64 = 0
    package var clientAddress = ""
    package var clientName = ""
    package var user = ""

    package init() {}
}
