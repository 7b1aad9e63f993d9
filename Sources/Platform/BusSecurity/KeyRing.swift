// The secrets that the nodes of a cluster share, and the keys that are derived from them.

import EmberCluster
import HostSystem

/// The keys of one cluster: the first seals, every one of them opens.
///
/// A secret is changed without a pause in three steps, each on all nodes before the next: add the
/// new one behind the old; put it first; drop the old one.
package struct KeyRing: Equatable, Sendable {
    /// The shortest secret: 128 bits of randomness are 22 characters in base64.
    package static let secretByteCountLeast = 22
    package static let secretCountLimit = 8

    let keys: [BusKey]

    var primary: BusKey { keys[0] }

    /// The public names of the secrets, in their order.
    package var ids: [UInt32] { keys.map(\.id) }

    /// The passwords with which an import logs in at the RESP ports of members, one for each
    /// secret. They reveal neither a secret nor a key of the bus.
    package var importPasswords: [String] { keys.map(\.importPassword) }

    func key(_ id: UInt32) -> BusKey? { keys.first { $0.id == id } }

    /// Reads a secret file by the rule of `SecretText`. The secret that seals comes first.
    ///
    /// - Throws: ``SecretFileError`` with the line and what to do. It never repeats a secret.
    package init(secretFile text: String) throws(SecretFileError) {
        var keys: [BusKey] = []
        let entries: [SecretText.Entry]
        do { entries = try SecretText.entries(in: text, of: .secret) } catch {
            throw SecretFileError(line: nil, reason: error.description)
        }
        for entry in entries {
            let secret = entry.text.utf8
            guard secret.count >= Self.secretByteCountLeast else {
                throw SecretFileError(
                    line: entry.line,
                    reason: """
                        the secret has \(secret.count) characters but needs at least \
                        \(Self.secretByteCountLeast); generate one with: openssl rand -base64 32
                        """)
            }
            let key = BusKey(secret: Array(secret))
            guard !keys.contains(where: { $0.id == key.id }) else {
                throw SecretFileError(
                    line: entry.line, reason: "duplicate secret; remove this line")
            }
            keys.append(key)
        }
        guard !keys.isEmpty else {
            throw SecretFileError(
                line: nil,
                reason: "the file contains no secret; generate one with: openssl rand -base64 32")
        }
        guard keys.count <= Self.secretCountLimit else {
            throw SecretFileError(
                line: nil,
                reason: """
                    the file contains \(keys.count) secrets, but the limit is \
                    \(Self.secretCountLimit); remove the old secrets
                    """)
        }
        self.keys = keys
    }
}

/// Why a secret file cannot be used.
package struct SecretFileError: Error, Hashable, CustomStringConvertible {
    /// From 1; nil when it is about the whole file.
    package let line: Int?
    package let reason: String

    package var description: String { line.map { "line \($0): \(reason)" } ?? reason }
}

/// The keys that are derived from one secret. Sent bytes reveal neither the secret nor another key.
struct BusKey: Equatable, Sendable {
    /// Selects the key at the receiver. It is no secret.
    let id: UInt32
    let datagrams: [UInt8]
    let streams: [UInt8]
    let importPassword: String

    init(secret: [UInt8]) {
        let root = Sodium.hash(secret)
        func derive(_ purpose: String) -> [UInt8] {
            Sodium.hash(Array("ember bus \(purpose)".utf8), key: root)
        }
        id = UInt32(bigEndianBytes: derive("key id").prefix(4))
        datagrams = derive("datagrams")
        streams = derive("streams")
        importPassword = derive("import password").map(\.hexadecimal).joined()
    }
}

/// Why something that came over the bus was not believed.
package enum BusSecurityError: Error, Hashable, CustomStringConvertible {
    case malformed(String)
    case unknownVersion(UInt8)
    /// Sealed with a secret that this node does not have.
    case unknownKey(UInt32)
    case notGenuine
    case replayed
    /// In clear, where that is not accepted.
    case clear
    /// Sealed, and this node has no secret.
    case noSecret
    /// The peer accepts only sealed messages, and this node still sends in clear.
    case phaseBehind

    package var description: String {
        switch self {
        case .malformed(let what): "malformed: \(what)"
        case .unknownVersion(let version):
            "unsupported version \(version) of the cluster bus encryption"
        case .unknownKey(let id):
            """
            the message is encrypted with a secret that this node does not have (key \
            \(id.hexadecimal))
            """
        case .notGenuine:
            """
            the message failed authentication: it was modified in transit, or encrypted with a \
            different secret
            """
        case .replayed: "the cluster bus message was already received, and is rejected as a replay"
        case .clear:
            """
            the message is not encrypted, but this node has a cluster secret; configure the same \
            secret on the sender
            """
        case .noSecret:
            "the peer uses a cluster secret, but this node has none; set --cluster-secret-file"
        case .phaseBehind:
            """
            the peer requires encryption, but this node still sends unencrypted messages; set \
            --cluster-secret-phase sending on this node
            """
        }
    }
}
