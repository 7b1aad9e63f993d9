import EmberCluster

// ClusterSettings  u8 durability, u8 without replicas, varint revision, bool fails over, bool
//                  migrates replicas, varint replica migration barrier, varint lag max in
//                  milliseconds, Parameters, lease length, optional FormerLease; later settings
//                  follow. Without a lease length it ends before that, and without Parameters
//                  before those
// FormerLease      lease length, varint revision
// lease length     varint milliseconds
// SettingsChange   varint count, then for each setting: u8 number, varint value
//                    1 durability   2 without replicas   3 fails over   4 migrates replicas
//                    5 replica migration barrier   6 lag max in milliseconds
//                    7 Parameters, in place of the varint   8 lease length
// Parameters       varint count, then in the order of the names: text name, bool has value, and
//                  text value if it has one

extension ClusterSettings: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.uint8(durability.rawValue)
        writer.uint8(withoutReplicas.rawValue)
        writer.varint(revision)
        writer.bool(failsOver)
        writer.bool(migratesReplicas)
        writer.varint(UInt64(replicaMigrationBarrier))
        writer.varint(UInt64(lagMax.wholeMilliseconds))
        guard !parameters.isEmpty || leaseLength != nil else { return }
        writer.parameters(parameters.mapValues { $0 })
        guard let leaseLength else { return }
        writer.leaseLength(leaseLength)
        writer.optional(formerLease)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        durability = try reader.choice("durability")
        withoutReplicas = try reader.choice("without replicas")
        revision = try reader.counter("revision")
        failsOver = try reader.bool("fails over")
        migratesReplicas = try reader.bool("migrates replicas")
        replicaMigrationBarrier = try reader.replicaMigrationBarrier()
        lagMax = try reader.lagMax()
        guard reader.remaining > 0 else { return }
        let read = try reader.parameters()
        parameters = read.compactMapValues { $0 }
        guard parameters.count == read.count else {
            throw reader.error("parameter", .malformed("no value"))
        }
        leaseLength = try reader.trailingLeaseLength()
        if leaseLength != nil { formerLease = try reader.optional("former lease") }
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
    private static let numberLimit = Int(UInt8.max)

    package func encode(into writer: inout WireWriter) {
        let values: [UInt64?] = [
            durability.map { UInt64($0.rawValue) }, withoutReplicas.map { UInt64($0.rawValue) },
            failsOver.map { $0 ? 1 : 0 }, migratesReplicas.map { $0 ? 1 : 0 },
            replicaMigrationBarrier.map { UInt64($0) },
            lagMax.map { UInt64($0.wholeMilliseconds) },
        ]
        let changes = values.enumerated().compactMap { index, value in
            value.map { (number: UInt8(index + 1), value: $0) }
        }
        let laterCount = [!parameters.isEmpty, leaseLength != nil].count { $0 }
        writer.varint(UInt64(changes.count + laterCount))
        for (number, value) in changes {
            writer.uint8(number)
            writer.varint(value)
        }
        if !parameters.isEmpty {
            writer.uint8(7)
            writer.parameters(parameters)
        }
        if let leaseLength {
            writer.uint8(8)
            writer.leaseLength(leaseLength)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        let count = try reader.count("settings", limit: Self.numberLimit, elementByteCountMin: 2)
        var last: UInt8 = 0
        for _ in 0..<count {
            let number = try reader.uint8("setting")
            guard number > last else {
                throw reader.error("setting", .malformed("\(number) out of order"))
            }
            last = number
            switch number {
            case 1: durability = try reader.choice("durability")
            case 2: withoutReplicas = try reader.choice("without replicas")
            case 3: failsOver = try reader.bool("fails over")
            case 4: migratesReplicas = try reader.bool("migrates replicas")
            case 5: replicaMigrationBarrier = try reader.replicaMigrationBarrier()
            case 6: lagMax = try reader.lagMax()
            case 7:
                parameters = try reader.parameters()
                if parameters.isEmpty { throw reader.error("parameters", .malformed("none")) }
            case 8 where reader.level >= FeatureLevel.seventh.number:
                leaseLength = try reader.leaseLength()
            default: throw reader.error("setting", .unknownKind(UInt64(number)))
            }
        }
    }
}

extension WireWriter {
    mutating func leaseLength(_ length: Duration) { varint(UInt64(length.wholeMilliseconds)) }

    fileprivate mutating func parameters(_ parameters: [String: String?]) {
        varint(UInt64(parameters.count))
        for (name, value) in parameters.sorted(by: { $0.key < $1.key }) {
            text(name)
            bool(value != nil)
            if let value { text(value) }
        }
    }
}

extension WireReader {
    mutating func leaseLength() throws(WireError) -> Duration {
        let range = ClusterSettings.leaseLengthRange
        let milliseconds = try number("lease length", limit: Int(range.upperBound))
        guard milliseconds >= range.lowerBound else {
            throw error("lease length", .malformed("\(milliseconds) ms are too few"))
        }
        return .milliseconds(milliseconds)
    }

    /// Nil at the end of the record.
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

    fileprivate mutating func replicaMigrationBarrier() throws(WireError) -> Int {
        try number(
            "replica migration barrier",
            limit: ClusterSettings.replicaMigrationBarrierRange.upperBound)
    }

    fileprivate mutating func lagMax() throws(WireError) -> Duration {
        .milliseconds(try number("lag max", limit: Int(ClusterSettings.lagMaxRange.upperBound)))
    }
}
