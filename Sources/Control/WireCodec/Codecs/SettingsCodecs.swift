import EmberCluster

// The byte layouts of the cluster-wide settings, and of a change to them. The number of a setting
// is its tag in `ClusterSetting.all`.
//
// ClusterSettings  settings 1 and 2, varint revision, settings 3 and 6, Parameters, lease length,
//                  other leases, the settings after 8 up to the last that is not its default.
//                  Without a lease length it ends before that, and without Parameters before those
// other leases     u8 flags, FormerLease if bit 0 is set, the raised lease length if bit 1 is set
// FormerLease      lease length, varint revision
// lease length     varint milliseconds
// SettingsChange   varint count, then in the order of the tags: u8 tag, setting; tag 7 has
//                  Parameters in place of a setting
// setting          varint; see ``ClusterSetting/all`` for the tags and the meanings
// Parameters       varint count, then in the order of the names: text name, bool has value, and
//                  text value if it has one

extension ClusterSettings: WireCodable {
    private static let beforeRevision = ClusterSetting.byTag.filter { $0.tag <= 2 }
    private static let afterRevision = ClusterSetting.byTag.filter { (3...6).contains($0.tag) }
    private static let trailing = ClusterSetting.byTag.filter { $0.tag > 8 }

    package func encode(into writer: inout WireWriter) {
        encode(Self.beforeRevision, into: &writer)
        writer.varint(revision)
        encode(Self.afterRevision, into: &writer)
        guard !parameters.isEmpty || leaseLength != nil else { return }
        writer.parameters(parameters.mapValues { $0 })
        guard let leaseLength else { return }
        writer.leaseLength(leaseLength)
        encodeOtherLeases(into: &writer)
        guard let last = Self.trailing.lastIndex(where: { !isDefault($0) }) else { return }
        encode(Array(Self.trailing[...last]), into: &writer)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        for setting in Self.beforeRevision { set(setting, to: try reader.value(of: setting)) }
        revision = try reader.counter("revision")
        for setting in Self.afterRevision { set(setting, to: try reader.value(of: setting)) }
        guard reader.remaining > 0 else { return }
        let read = try reader.parameters()
        parameters = read.compactMapValues { $0 }
        guard parameters.count == read.count else {
            throw reader.error("parameter", .malformed("no value"))
        }
        leaseLength = try reader.trailingLeaseLength()
        if leaseLength != nil { try readOtherLeases(from: &reader) }
        for setting in Self.trailing where reader.remaining > 0 {
            set(setting, to: try reader.value(of: setting))
            try reader.refuseDefaults("setting", isDefault(setting))
        }
    }

    private func encodeOtherLeases(into writer: inout WireWriter) {
        writer.uint8((formerLease == nil ? 0 : 1) | (raisedLease == nil ? 0 : 2))
        if let formerLease { writer.value(formerLease) }
        if let raisedLease { writer.leaseLength(raisedLease) }
    }

    private mutating func readOtherLeases(from reader: inout WireReader) throws(WireError) {
        let flags = try reader.number("other leases", limit: 3)
        if flags & 1 != 0 { formerLease = try FormerLease(from: &reader) }
        if flags & 2 != 0 { raisedLease = try reader.leaseLength() }
    }

    private func encode(_ settings: [ClusterSetting], into writer: inout WireWriter) {
        for setting in settings {
            guard let value = self[setting] else { preconditionFailure("no \(setting.name)") }
            writer.varint(UInt64(value))
        }
    }

    private func isDefault(_ setting: ClusterSetting) -> Bool {
        self[setting] == ClusterSettings()[setting]
    }
}

extension FormerLease: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.leaseLength(length)
        writer.varint(revision)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(length: try reader.leaseLength(), revision: try reader.counter("revision"))
    }
}

extension SettingsChange: WireCodable {
    private static let parametersTag: UInt8 = 7

    package func encode(into writer: inout WireWriter) {
        var entries: [(tag: UInt8, value: Int64?)] = assignments.map { ($0.setting.tag, $0.value) }
        if !parameters.isEmpty { entries.append((Self.parametersTag, nil)) }
        writer.varint(UInt64(entries.count))
        for (tag, value) in entries.sorted(by: { $0.tag < $1.tag }) {
            writer.uint8(tag)
            if let value { writer.varint(UInt64(value)) } else { writer.parameters(parameters) }
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        let count = try reader.count("settings", limit: Int(UInt8.max), elementByteCountMin: 2)
        var last: UInt8 = 0
        for _ in 0..<count {
            let tag = try reader.uint8("setting")
            guard tag > last else {
                throw reader.error("setting", .malformed("\(tag) out of order"))
            }
            last = tag
            if tag == Self.parametersTag {
                parameters = try reader.parameters()
                if parameters.isEmpty { throw reader.error("parameters", .malformed("none")) }
                continue
            }
            guard let setting = ClusterSetting.all.first(where: { $0.tag == tag }) else {
                throw reader.error("setting", .unknownKind(UInt64(tag)))
            }
            self[setting] = try reader.value(of: setting)
        }
    }
}

extension WireWriter {
    mutating func leaseLength(_ length: Duration) { varint(UInt64(length.wholeMilliseconds)) }

    fileprivate mutating func parameters(_ parameters: [String: String?]) {
        varint(UInt64(parameters.count))
        for (name, value) in parameters.sorted(by: { $0.key < $1.key }) {
            text(name)
            optionalText(value)
        }
    }
}

extension WireReader {
    mutating func leaseLength() throws(WireError) -> Duration {
        let range = ClusterSettings.leaseLengthRange
        let milliseconds = try number("lease length", limit: Int(range.upperBound))
        guard milliseconds >= range.lowerBound else {
            throw error(
                "lease length",
                .malformed(
                    "a lease of \(milliseconds) ms is below the minimum of \(range.lowerBound) ms"))
        }
        return .milliseconds(milliseconds)
    }

    /// Reads a lease length if the record has bytes left; nil otherwise.
    mutating func trailingLeaseLength() throws(WireError) -> Duration? {
        remaining > 0 ? try leaseLength() : nil
    }

    fileprivate mutating func parameters() throws(WireError) -> [String: String?] {
        let count = try count(
            "parameters", limit: ClusterSettings.parameterLimit, elementByteCountMin: 2)
        try refuseDefaults("parameters", count == 0)
        let limit = ClusterSettings.parameterByteLimit
        var parameters: [String: String?] = [:]
        var last = ""
        for _ in 0..<count {
            let name = try text("parameter", limit: limit)
            guard name > last else { throw error("parameter", .malformed("out of order")) }
            last = name
            var value: String?
            if try bool("has value") { value = try text("value", limit: limit) }
            parameters.updateValue(value, forKey: name)
        }
        return parameters
    }

    fileprivate mutating func value(of setting: ClusterSetting) throws(WireError) -> Int64 {
        let value = Int64(clamping: try varint("setting"))
        guard setting.range.contains(value) else {
            throw error("setting", .malformed("\(setting.name) cannot be \(value)"))
        }
        return value
    }
}
