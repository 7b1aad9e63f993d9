import EmberCluster

// ClusterSettings  u8 durability, u8 without replicas, varint revision, bool fails over, bool
//                  migrates replicas, varint replica migration barrier, varint lag max in
//                  milliseconds, Parameters unless there are none; later settings follow
// SettingsChange   varint count, then for each setting: u8 number, varint value
//                    1 durability   2 without replicas   3 fails over   4 migrates replicas
//                    5 replica migration barrier   6 lag max in milliseconds
//                    7 Parameters, in place of the varint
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
        if !parameters.isEmpty { writer.parameters(parameters.mapValues { $0 }) }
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
        writer.varint(UInt64(changes.count + (parameters.isEmpty ? 0 : 1)))
        for (number, value) in changes {
            writer.uint8(number)
            writer.varint(value)
        }
        guard !parameters.isEmpty else { return }
        writer.uint8(7)
        writer.parameters(parameters)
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
            case 7: parameters = try reader.parameters()
            default: throw reader.error("setting", .unknownKind(UInt64(number)))
            }
        }
    }
}

extension WireWriter {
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
