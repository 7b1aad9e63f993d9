// The backend of swift-log. It writes each event as one line, of `key=value` pairs for people or of
// JSON for log collectors, and needs no Foundation.

import EmberCluster
import HostSystem
import Logging

enum LogFormat: String, CaseIterable, Sendable {
    /// `2026-10-02T09:14:05.123Z info node started node=… port=7001`
    case text
    /// One JSON object a line.
    case json
}

/// Writes structured log lines to standard error.
struct LineLogHandler: LogHandler {
    var logLevel: Logger.Level
    var metadata: Logger.Metadata = [:]
    let queue: LogQueue

    subscript(metadataKey key: String) -> Logger.Metadata.Value? {
        get { metadata[key] }
        set { metadata[key] = newValue }
    }

    func log(event: LogEvent) {
        var fields = metadata
        if let extra = event.metadata { fields.merge(extra) { $1 } }
        let pairs = fields.sorted { $0.key < $1.key }
        let time = RFC3339.string(milliseconds: NodeClock.wallMilliseconds())
        switch queue.format {
        case .text:
            var line = " \(event.level) \(event.message.description.escapingControls)"
            for (key, value) in pairs { line += " \(key)=\(Self.text(value))" }
            queue.append(line + "\n", after: time)
        case .json:
            var line = "\",\"level\":\"\(event.level)\","
            line += "\"message\":\(Self.quoted(event.message.description))"
            for (key, value) in pairs { line += ",\(Self.quoted(key)):\(Self.json(value))" }
            queue.append(line + "}\n", after: "{\"time\":\"" + time)
        }
        // The process may end right after a critical line, so the queue is written now.
        if event.level == .critical { queue.drain() }
    }

    /// Formats a value after `key=`.
    static func text(_ value: Logger.MetadataValue) -> String {
        guard case .array(let values) = value else { return quotedIfNeeded("\(value)") }
        return quotedIfNeeded(values.map { "\($0)" }.joined(separator: ", "))
    }

    /// Formats a value as JSON. Numbers and lists keep their type.
    static func json(_ value: Logger.MetadataValue) -> String {
        switch value {
        case .stringConvertible(let number) where number is any BinaryInteger: "\(number)"
        case .array(let values): "[" + values.map(json).joined(separator: ",") + "]"
        default: quoted("\(value)")
        }
    }

    static func quotedIfNeeded(_ value: String) -> String {
        let isPlain =
            !value.isEmpty
            && value.utf8.allSatisfy {
                $0 > 0x20 && $0 != 0x22 && $0 != 0x3D && $0 != 0x5C && $0 < 0x7F
            }
        return isPlain ? value : quoted(value)
    }

    /// As a JSON string.
    static func quoted(_ value: String) -> String {
        var result = "\""
        for scalar in value.unicodeScalars {
            switch scalar {
            case "\"": result += "\\\""
            case "\\": result += "\\\\"
            case "\n": result += "\\n"
            case "\r": result += "\\r"
            case "\t": result += "\\t"
            case let other where other.isUnsafeToPrint: result += other.escapedForJSON
            default: result.unicodeScalars.append(scalar)
            }
        }
        return result + "\""
    }
}
