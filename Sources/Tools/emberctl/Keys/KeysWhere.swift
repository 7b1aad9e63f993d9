import APIDocuments
import ArgumentParser

struct KeysWhere: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "where",
        abstract: "Shows the slot of a key, the nodes that store it, and its type and size.",
        discussion: """
            The key need not exist. Put -- before a key that begins with a dash. Only an admin \
            sees the type and the size.
            """)

    @Argument(help: "The key's name.") var key: String
    @Flag(help: "Reads the key name as hexadecimal, for binary keys.") var hex = false
    @OptionGroup var scope: DatabaseOption
    @OptionGroup var options: GlobalOptions

    func run() throws {
        let query = "?key=" + APIRequest.escape(bytes: try bytes())
        let client = try options.client()
        let database = scope.database.map { "&database=\($0)" } ?? ""
        let location: KeySlotDocument = try client.get("/v1/keyslot" + query + database)
        // The location is shown also to a viewer, and while the primary is down.
        var request = APIRequest("GET", "/v1/slots/\(location.slot)/keys" + query)
        request.isRetried = false
        let reads = OptionalReads()
        let found = reads.fetch("the key's type and size") {
            try client.send(request).decode(SlotKeyListDocument.self).keys
        }
        reads.report()
        try options.output.print(Report(location: location, value: found?.first)) {
            Table.fields(
                Self.fields(of: location, in: try client.topology())
                    + (found.map { Self.fields(of: $0.first) } ?? []))
        }
    }

    /// The fields of the location, and those of the value if they are known.
    private struct Report: Encodable {
        private enum CodingKeys: CodingKey { case type, length, memory_bytes }

        let location: KeySlotDocument
        let value: SlotKeyDocument?

        func encode(to encoder: any Encoder) throws {
            try location.encode(to: encoder)
            var fields = encoder.container(keyedBy: CodingKeys.self)
            try fields.encodeIfPresent(value?.type, forKey: .type)
            try fields.encodeIfPresent(value?.length, forKey: .length)
            try fields.encodeIfPresent(value?.memory_bytes, forKey: .memory_bytes)
        }
    }

    private typealias Fields = [(name: String, value: StyledText)]

    private static func fields(of value: SlotKeyDocument?) -> Fields {
        guard let value else { return [("Type", "none; the key does not exist")] }
        let length = Format.length(value.length, of: value.type)
        return [
            ("Type", "\(value.type)"),
            ("Size", "\(length), \(Format.bytes(value.memory_bytes)) of memory"),
        ]
    }

    private func bytes() throws -> [UInt8] {
        guard hex else { return Array(key.utf8) }
        let digits = key.compactMap(\.hexDigitValue)
        guard digits.count == key.utf8.count, digits.count.isMultiple(of: 2) else {
            throw CommandError(
                "--hex needs two hexadecimal digits for each byte", status: .usage)
        }
        return stride(from: 0, to: digits.count, by: 2).map {
            UInt8(digits[$0] * 16 + digits[$0 + 1])
        }
    }

    private static func fields(
        of location: KeySlotDocument, in topology: TopologyDocument
    ) -> Fields {
        func node(_ id: String) -> StyledText {
            let health = topology.node(withID: id)?.health ?? "gone"
            let remark = health == "alive" ? "" : " (\(health))"
            return "\(topology.name(ofNode: id))\(remark, .red)"
        }
        var fields: Fields = [(location.database == nil ? "Slot" : "Database", "\(location.slot)")]
        guard let shard = location.shard_id.flatMap({ topology.shard(withID: $0) }) else {
            return fields + [("Shard", "\("none; the slot is unassigned", .red)")]
        }
        fields += [("Shard", "\(Format.id(shard.id))"), ("Primary", node(shard.primary_id))]
        for id in shard.replica_ids { fields.append(("Replica", node(id))) }
        return fields
    }
}
