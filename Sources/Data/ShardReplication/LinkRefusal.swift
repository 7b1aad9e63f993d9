// The last message of a primary on a replication link. From feature level 8 on, its body is a code
// (1 byte) and a text. Below that, it is another kind of message, whose body is only the text.

package import EmberCluster

/// Says why a primary closes a link. The replica acts on the code, and only shows the text.
package struct LinkRefusal: Hashable, Sendable {
    /// The raw values are part of the protocol. An unknown one is read as ``other``.
    package enum Code: UInt8, Sendable {
        case other = 0
        case primaryLostKeys = 1
    }

    private static let textByteLimit = 1_000
    /// At level 7 this sentence stands for ``Code/primaryLostKeys``, so it must not change.
    private static let lostKeysSentence = """
        the primary has lost keys that this replica still has; to keep them, promote the replica \
        with an unsafe failover; to discard them, stop the replica, move the 'keys' directory out \
        of its data directory, and restart it
        """

    package let code: Code
    package let text: String
    /// The kind of message that carries it.
    let kind: LinkMessage.Kind

    /// The refusal for a replica in a cluster of this level.
    package init(_ reason: LinkEnd, at level: FeatureLevel) {
        code = reason == .primaryLostKeys ? .primaryLostKeys : .other
        kind = level >= .eighth ? .refusal : .textRefusal
        text =
            kind == .textRefusal && code == .primaryLostKeys
            ? Self.lostKeysSentence : reason.farewell
    }

    init(_ kind: LinkMessage.Kind, from reader: inout BodyReader) throws(LinkEnd) {
        self.kind = kind
        let number = kind == .refusal ? try reader.next(UInt8.self) : nil
        text = String(decoding: reader.rest, as: UTF8.self)
        if let number {
            code = Code(rawValue: number) ?? .other
        } else {
            code = text == Self.lostKeysSentence ? .primaryLostKeys : .other
        }
    }

    var body: [UInt8] {
        (kind == .refusal ? [code.rawValue] : []) + text.utf8.prefix(Self.textByteLimit)
    }

    /// Why the link has ended, for the replica.
    var end: LinkEnd {
        switch code {
        case .other: .refused(text)
        case .primaryLostKeys: .primaryLostKeys
        }
    }
}
