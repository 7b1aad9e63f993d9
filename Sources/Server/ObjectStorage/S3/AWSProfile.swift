// The syntax of the shared files of AWS. See "AWS SDKs and Tools Reference Guide", "Shared config
// and credentials files".

import HostSystem
import KeyArchive

/// The settings of one profile. A nested setting has a name such as `s3.addressing_style`.
struct AWSProfile: Sendable {
    private var values: [String: String] = [:]
    /// The section that the setting `services` names; nil if there is no such section.
    private(set) var services: [String: String]?

    /// A profile without settings.
    init() {}

    /// Nil if neither file has the profile.
    init?(_ name: String, config: AWSFile, credentials: AWSFile) {
        let sections = [
            name == "default" ? config[name] : nil, config["profile \(name)"], credentials[name],
        ].compactMap(\.self)
        guard !sections.isEmpty else { return nil }
        for section in sections { values.merge(section) { $1 } }
        services = self["services"].flatMap { config["services \($0)"] }
    }

    /// Nil also for a setting that is empty.
    subscript(name: String) -> String? { values[name].flatMap { $0.isEmpty ? nil : $0 } }
}

/// The sections of a `config` or `credentials` file.
struct AWSFile {
    private var sections: [String: [String: String]] = [:]

    /// - Throws: For a line that the AWS CLI rejects too, because it may be meant to name an
    ///   endpoint. The error does not quote the line, which may have a secret.
    init(_ text: String, at path: String) throws(ArchiveError) {
        var title: String?
        // The latest setting that is not nested. Lines that are indented further may belong to it.
        var outer: (name: String, indent: Int, hasValue: Bool)?
        for (number, whole) in zip(1..., TextFile.lines(of: text)) {
            let line = whole.trimmed
            guard let first = line.first, first != "#", first != ";" else { continue }
            if first == "[", let end = line.firstIndex(of: "]") {
                let name = Self.title(line[..<end].dropFirst())
                sections[name] = sections[name] ?? [:]
                title = name
                outer = nil
                continue
            }
            let indent = whole.prefix(while: \.isWhitespace).count
            let parent = outer.flatMap { indent > $0.indent ? $0 : nil }
            guard let title, let sign = line.firstIndex(where: { $0 == "=" || $0 == ":" }) else {
                // A long value goes on here. None of the settings that a node reads has one.
                if parent?.hasValue == true { continue }
                throw .unavailable(
                    "\(path), line \(number): expected [SECTION], or NAME = VALUE in a section")
            }
            let name = line[..<sign].trimmed.lowercased()
            let value = line[sign...].dropFirst().trimmed
            if let parent, !parent.hasValue {
                sections[title]?["\(parent.name).\(name)"] = value
            } else {
                sections[title]?[name] = value
                outer = (name, indent, !value.isEmpty)
            }
        }
    }

    /// As in the AWS CLI, each section inherits from the one that is called `DEFAULT` in capitals.
    subscript(title: String) -> [String: String]? {
        sections[title]?.merging(sections["DEFAULT"] ?? [:]) { own, _ in own }
    }

    /// Removes the quotes and the extra spaces from a title such as `profile  "a b"`.
    private static func title(_ text: Substring) -> String {
        text.filter { $0 != "\"" && $0 != "'" }.split(whereSeparator: \.isWhitespace)
            .joined(separator: " ")
    }
}
