import APIDocuments
import ArgumentParser

struct KeyCommand: ParsableCommand {
    static let configuration = CommandConfiguration(
        commandName: "key", abstract: "Finds the place of a key.", subcommands: [Where.self])

    struct Where: ParsableCommand {
        static let configuration = CommandConfiguration(
            abstract: "Shows the slot of a key, and the nodes that have it.",
            discussion: "The key need not exist. Put -- before one that begins with a dash.")

        @Argument(help: "The key's name.") var key: String
        @Flag(help: "The name is in hexadecimal, for a key that is not text.") var hex = false
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let path = "/v1/keyslot?key=" + APIRequest.escape(bytes: try bytes())
            let client = try options.client()
            let place: KeySlotDocument = try client.get(path)
            try options.output.print(place) { Self.lines(of: place, in: try client.topology()) }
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

        private static func lines(
            of place: KeySlotDocument, in topology: TopologyDocument
        ) -> [StyledText] {
            func node(_ id: String) -> StyledText {
                let health = topology.node(withID: id)?.health ?? "gone"
                let remark = health == "alive" ? "" : " (\(health))"
                return "\(topology.name(ofNode: id))\(remark, .red)"
            }
            var fields: [(name: String, value: StyledText)] = [("Slot", "\(place.slot)")]
            guard let shard = place.shard_id.flatMap({ topology.shard(withID: $0) }) else {
                return Table.fields(fields + [("Shard", "\("none has this slot", .red)")])
            }
            fields += [("Shard", "\(Format.id(shard.id))"), ("Primary", node(shard.primary_id))]
            for id in shard.replica_ids { fields.append(("Replica", node(id))) }
            return Table.fields(fields)
        }
    }
}
