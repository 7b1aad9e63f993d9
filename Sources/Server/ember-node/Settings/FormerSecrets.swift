import BusSecurity
import HostSystem

/// How 0.8.0 reads a file of cluster secrets. It takes a byte-order mark, quotes or a comment after
/// the secret for a part of it. A member that read such a file in the right way would lose contact
/// with the others in the middle of an upgrade, or after a rollback.
enum FormerSecrets {
    /// Why 0.8.0 gets other secrets from the file; nil if it gets the same ones, or refuses it.
    static func difference(in bytes: [UInt8]) -> String? {
        let text = String(decoding: bytes, as: UTF8.self)
        let former = secrets(in: text)
        guard former.allSatisfy({ $0.bytes.count >= KeyRing.secretByteCountLeast }),
            let last = former.last
        else { return nil }
        let current: [[UInt8]]
        do {
            current = try SecretText.entries(in: text, of: .secret).map { Array($0.text.utf8) }
        } catch {
            return error.reason
        }
        guard current != former.map(\.bytes) else { return nil }
        let changed = former.first { !current.contains($0.bytes) } ?? last
        let scalars = String(decoding: changed.bytes, as: UTF8.self).unicodeScalars
        let extra =
            switch scalars.first(where: { $0.isInvisible && $0 != " " && $0 != "\t" }) {
            case "\u{FEFF}"?: "a byte-order mark"
            case let hidden?: "the invisible character \(hidden.codePoint)"
            case nil: scalars.starts(with: "exact:".unicodeScalars) ? "'exact:'" : "a comment"
            }
        return "line \(changed.line) has \(extra), which 0.8.0 takes for part of a secret"
    }

    /// The steps join whole files, because an editor would move or drop the invisible bytes.
    static func refusal(of file: String, cause: String) -> String {
        """
        \(file): \(cause). ember-node 0.8.0 reads other secrets from this file, and the cluster is \
        below feature level 8, so this node would lose contact with the others. Run 0.8.0 on this \
        node, and rotate the secret first. Create one file NEW for all nodes with 'openssl rand \
        -hex 32 >NEW', and copy each node's secret file to OLD. Then overwrite the secret file \
        with the output of these commands in turn, and send SIGHUP to all nodes after each step: \
        '(cat OLD; echo; cat NEW)', 'cat NEW OLD', 'cat NEW'. If no node has used the file in \
        this form yet, correct the file instead
        """
    }

    /// For a node without a cluster. It could learn the level only from members that understand it.
    static func warning(of file: String, cause: String) -> String {
        """
        \(file): \(cause). This node ignores that part, so it cannot join nodes that run 0.8.0 \
        with the same file until you rotate their secret; otherwise, remove that part
        """
    }

    private static func secrets(in text: String) -> [(line: Int, bytes: [UInt8])] {
        let isSpace = { (byte: UInt8) in " \t\r".utf8.contains(byte) }
        let lines = text.utf8.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        return zip(1..., lines).compactMap { number, line in
            let secret = line.drop(while: isSpace).reversed().drop(while: isSpace).reversed()
            return secret.isEmpty || secret.first == UInt8(ascii: "#")
                ? nil : (number, Array(secret))
        }
    }
}
