// A row of the settings table, and the types that a row can have. A type says once how its values
// are read, limited and shown, so that errors, `--help` and the reference cannot disagree.

import EmberCluster
import HostSystem

/// One setting of a node. ``all`` is the table.
struct Setting {
    /// The key in a file. With `--` before it, the option.
    let name: String
    /// What stands for the value in `--help`, such as `PORT` or `yes|no`.
    let unit: String
    /// Nil when the unit says all.
    let limits: String?
    /// Nil when the setting is required.
    let defaultText: String?
    let help: String
    /// Stores a value, and returns what is wrong with it. A refused value leaves the default.
    let read: (_ text: String, _ settings: inout NodeSettings) -> [String]

    /// - Parameters:
    ///   - field: Where the value goes. The initial value of that field is the default.
    ///   - defaultText: For a default that is not a value, or that follows another setting.
    ///   - applies: The value is ignored unless this holds after the earlier rows.
    init<Value>(
        _ name: String, _ field: WritableKeyPath<NodeSettings, Value>, _ type: SettingType<Value>,
        default defaultText: String? = nil,
        onlyIf applies: @escaping (NodeSettings) -> Bool = { _ in true }, help: String
    ) {
        self.name = name
        unit = type.unit
        limits = type.limits
        self.help = help
        self.defaultText = defaultText ?? type.show(NodeSettings()[keyPath: field])
        read = { text, settings in
            var problems: [String] = []
            if applies(settings), let value = type.parse(text, &problems) {
                settings[keyPath: field] = value
            }
            return problems
        }
    }

    /// `EMBER_DATA_DIR` for `data-dir`.
    var variable: String { "EMBER_" + String(name.uppercased().map { $0 == "-" ? "_" : $0 }) }
}

/// How the text of a setting becomes a `Value`, and back.
struct SettingType<Value> {
    let unit: String
    var limits: String?
    /// Nil for a value that has no text.
    let show: (Value) -> String?
    /// Adds a sentence for each fault. The caller puts the origin of the text before it.
    let parse: (_ text: String, _ problems: inout [String]) -> Value?

    /// - Parameter refusal: Follows the text in the sentence for a value that `parse` refuses. If
    ///   `parse` throws, its error ends the sentence.
    fileprivate static func simple(
        _ unit: String, limits: String? = nil, refusal: String,
        show: @escaping (Value) -> String?, parse: @escaping (String) throws -> Value?
    ) -> Self {
        Self(unit: unit, limits: limits, show: show) { text, problems in
            do {
                if let value = try parse(text) { return value }
                problems.append("'\(text.excerpt())' \(refusal)")
            } catch {
                problems.append("'\(text.excerpt())' \(refusal): \(error)")
            }
            return nil
        }
    }

    /// For a field that is nil until the setting is given.
    static func optional<Wrapped>(_ type: SettingType<Wrapped>) -> Self where Value == Wrapped? {
        Self(unit: type.unit, limits: type.limits, show: { $0.flatMap(type.show) }) {
            type.parse($0, &$1).map(Optional.some)
        }
    }
}

extension SettingType where Value: Equatable {
    /// One of a few words. With a `unit`, the words are shown as the limits.
    static func choice(
        _ words: [(word: String, value: Value)], unit: String? = nil, refusal: String
    ) -> Self {
        let all = words.map(\.word).joined(separator: "|")
        return simple(unit ?? all, limits: unit == nil ? nil : all, refusal: refusal) { value in
            words.first { $0.value == value }?.word
        } parse: { text in
            if let choice = words.first(where: { $0.word == text }) { return choice.value }
            // Beside other choices, `yes` and `no` still have all spellings of a Boolean.
            guard let flag = try? BooleanText.value(text) else { return nil }
            return words.first { (try? BooleanText.value($0.word)) == flag }?.value
        }
    }
}

extension SettingType where Value: Equatable & CaseIterable & RawRepresentable<String> {
    static func cases(unit: String? = nil, refusal: String) -> Self {
        choice(Value.allCases.map { ($0.rawValue, $0) }, unit: unit, refusal: refusal)
    }
}

extension SettingType<Bool> {
    static var flag: Self {
        simple("yes|no", refusal: "is neither yes nor no") {
            $0 ? "yes" : "no"
        } parse: { text in
            try BooleanText.value(text)
        }
    }
}

extension SettingType<Int> {
    /// A whole number without a sign.
    static func number(_ range: ClosedRange<Int>, unit: String = "COUNT") -> Self {
        let limits = "\(range.lowerBound) to \(range.upperBound)"
        return simple(unit, limits: limits, refusal: "is not a number from \(limits)") {
            String($0)
        } parse: { text in
            guard text.utf8.allSatisfy({ (0x30...0x39).contains($0) }) else { return nil }
            return Int(text).flatMap { range.contains($0) ? $0 : nil }
        }
    }

    static func port(from lowest: Int) -> Self { number(lowest...65_535, unit: "PORT") }

    /// A bare number of the unit, or a duration.
    static func count(of unit: DurationText.Unit, _ range: ClosedRange<Int>) -> Self {
        let limits = "\(range.lowerBound) to \(range.upperBound)"
        let refusal = "is not a duration from \(limits) \(unit)"
        return simple("\(unit)".uppercased(), limits: limits, refusal: refusal) {
            String($0)
        } parse: { text in
            let count = Int(try DurationText.count(text, of: unit))
            return range.contains(count) ? count : nil
        }
    }

    /// Bytes, also with a unit. The text shows whole mebibytes.
    static func bytes(_ range: ClosedRange<Int>) -> Self {
        let limits = "\(range.lowerBound >> 20)mb to \(range.upperBound >> 30)gb"
        return simple("BYTES", limits: limits, refusal: "is not a size from \(limits)") {
            $0.isMultiple(of: 1 << 20) ? "\($0 >> 20)mb" : "\($0)"
        } parse: { text in
            let bytes = try SizeText.bytes(text)
            return range.contains(bytes) ? bytes : nil
        }
    }
}

extension SettingType<Int?> {
    /// 0 means no limit, which the field holds as nil.
    static func byteLimit(_ range: ClosedRange<Int>) -> Self {
        let limits =
            "0, or \(range.lowerBound) to \(range.upperBound); accepts units, such as 512mb or 4gb"
        return Self(unit: "BYTES", limits: limits, show: { $0.map { "\($0)" } }) { text, problems in
            let bytes: Int
            do { bytes = try SizeText.bytes(text) } catch {
                problems.append("'\(text.excerpt())' is not a size: \(error)")
                return .none
            }
            let digits = String(bytes)
            let limit = SettingType<Int>.number(0...range.upperBound).parse(digits, &problems) ?? 0
            if limit > 0, limit < range.lowerBound {
                problems.append(
                    """
                    a limit of \(limit) bytes is too small; use at least \(range.lowerBound), \
                    or 0 for no limit
                    """)
            }
            return .some(limit > 0 ? limit : nil)
        }
    }
}

extension SettingType<Duration> {
    static func milliseconds(_ range: ClosedRange<Int>) -> Self {
        let count = SettingType<Int>.count(of: .milliseconds, range)
        return Self(unit: count.unit, limits: count.limits) {
            String($0.wholeMilliseconds)
        } parse: { text, problems in
            count.parse(text, &problems).map { .milliseconds($0) }
        }
    }
}

extension SettingType<String> {
    static func path(_ unit: String) -> Self {
        Self(unit: unit, show: { $0.isEmpty ? nil : $0 }) { text, problems in
            guard let problem = ShellPath.problem(with: text) else { return text }
            problems.append(problem)
            return nil
        }
    }

    /// A URL is refused, because the node would create a local directory with that name.
    static var directory: Self {
        Self(unit: "DIRECTORY", show: { $0.isEmpty ? nil : $0 }) { text, problems in
            guard text.contains("://") else { return path("DIRECTORY").parse(text, &problems) }
            problems.append("expected the path of a local directory, but got a URL")
            return nil
        }
    }

    static var host: Self {
        simple(
            "HOST", refusal: "is not a valid host; use a host name or IP address without a port",
            show: { $0 }, parse: { NodeAddress.host($0) })
    }

    static func label(of kind: String) -> Self {
        let limits = ClusterNode.labelRule
        return simple("LABEL", limits: limits, refusal: "is not a \(kind); use \(limits)") {
            $0
        } parse: { text in
            ClusterNode.isLabel(text) ? text : nil
        }
    }
}

extension SettingType<[String]> {
    static var hosts: Self {
        Self(unit: "NAME,NAME", show: { $0.joined(separator: ",") }) { text, problems in
            text.split { $0 == "," || $0 == " " }.compactMap { name in
                if let host = NodeAddress.host(String(name)) { return host }
                problems.append(
                    """
                    '\(name)' is not a valid host; use full host names without scheme or port, \
                    separated by commas
                    """)
                return nil
            }
        }
    }
}
