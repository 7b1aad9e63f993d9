import BusSecurity
import EmberCluster
import KeyArchive

/// The rule for names, which keeps an object within its location.
enum ObjectName {
    /// Whether the word can stand between two slashes. Temporary files begin with a dot.
    static func isWord(_ word: some StringProtocol) -> Bool {
        !word.isEmpty && word.first != "."
            && word.allSatisfy { $0.isASCII && ($0.isLetter || $0.isNumber || "-_.".contains($0)) }
    }

    static func isValid(_ name: String) -> Bool {
        name.split(separator: "/", omittingEmptySubsequences: false).allSatisfy(isWord)
    }

    static func check(_ name: String) throws(ArchiveError) {
        guard isValid(name) else {
            throw .refused(
                "\(name.debugDescription) is not a valid name for an object in the archive")
        }
    }

    /// - Parameter folder: Empty for the top, or ends with `/`.
    static func check(folder: String) throws(ArchiveError) { try check(folder + "x") }

    /// A word that no other writer chooses.
    static func randomWord() -> String {
        UInt64(littleEndianBytes: Sodium.randomBytes(8)[...]).hexadecimal
    }
}
