import Foundation
import TestKit

/// The output that a page of the manual shows for its commands.
///
/// Each line must be printed, in this order, and other lines may come between them. Spacing, ids
/// and timestamps may differ. Every number must be the same, unless the page says that it varies.
struct ShownOutput {
    private static let number = #"[0-9]+(?:[.,][0-9]+)*"#
    private static let id = #"[0-9a-f]{8}[0-9a-f-]*…?"#
    private static let time = #"[0-9]{4}-[0-9]{2}-[0-9]{2}T[0-9:.]+Z"#

    /// It has `<number>`, `<id>` and `<time>` in place of what may differ.
    let text: String

    /// - Parameter fragments: Pieces of the block whose numbers vary. Each must occur exactly once,
    ///   so that it cannot excuse another number by accident.
    init(_ block: String, varying fragments: [String]) throws {
        var text = block
        for fragment in fragments {
            // The digits of a name, such as p99.9, are not a number.
            let masked = try Self.replace(
                #"(?<![\w.])"# + Self.number, in: fragment, with: "<number>")
            guard masked != fragment, text.components(separatedBy: fragment).count == 2 else {
                throw TestFailure("'\(fragment)' must have a number, and occur once in the block")
            }
            text = text.replacingOccurrences(of: fragment, with: masked)
        }
        text = try Self.replace(Self.time, in: text, with: "<time>")
        // An id on a page needs a letter, or a number of eight digits would pass for one.
        self.text = try Self.replace(#"\b(?=[0-9]*[a-f])"# + Self.id, in: text, with: "<id>")
    }

    /// - Parameter base: The port that stands for the page's port 7001.
    func lines(missingFrom printed: [String], base: Int) -> [String] {
        var rest = printed.map(Self.squeezed)[...]
        var missing: [String] = []
        for line in text.components(separatedBy: "\n").map(Self.squeezed) {
            guard !line.isEmpty, line != "…" else { continue }
            let pattern = Self.pattern(for: ManualPage.relocated(line, to: base))
            let index = rest.firstIndex {
                $0.range(of: pattern, options: .regularExpression) != nil
            }
            if let index {
                rest = rest[(index + 1)...]
            } else {
                missing.append(line)
            }
        }
        return missing
    }

    private static func pattern(for line: String) -> String {
        "^\(NSRegularExpression.escapedPattern(for: line))$"
            .replacingOccurrences(of: "<number>", with: number)
            .replacingOccurrences(of: "<id>", with: id)
            .replacingOccurrences(of: "<time>", with: time)
    }

    private static func squeezed(_ line: String) -> String {
        line.split(separator: " ").joined(separator: " ")
    }

    /// Swift's own regular expressions have no lookbehind.
    private static func replace(_ pattern: String, in text: String, with name: String) throws
        -> String
    {
        try NSRegularExpression(pattern: pattern).stringByReplacingMatches(
            in: text, range: NSRange(location: 0, length: text.utf16.count), withTemplate: name)
    }
}
