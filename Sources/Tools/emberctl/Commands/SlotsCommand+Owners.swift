// The commands of `emberctl slots` that move no keys.

import APIDocuments
import ArgumentParser
import EmberCluster

extension SlotsCommand {
    struct List: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "list",
            abstract: "Lists the ranges of slots with their owners.")

        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let ranges = try client.list("/v1/slots", \SlotListDocument.ranges)
            try options.output.print(ranges) {
                let topology = try client.topology()
                let hasDatabases = try client.hasDatabases()
                var table = Table([hasDatabases ? "DATABASES" : "SLOTS", "SHARD", "PRIMARY"])
                for range in ranges {
                    let slots = [SlotRangeDocument(start: range.start, end: range.end)]
                    table.add(plain: [
                        Format.share(slots, hasDatabases: hasDatabases),
                        range.shard_id.map(Format.id) ?? "-",
                        range.primary_id.map(topology.name(ofNode:)) ?? "-",
                    ])
                }
                return table.lines
            }
        }
    }

    struct Top: ParsableCommand {
        enum Measure: String, ExpressibleByArgument, CaseIterable {
            case keys
            case memory
            case traffic

            var order: SlotOrder {
                switch self {
                case .keys: .keyCount
                case .memory: .memoryBytes
                case .traffic: .bytesPerSecond
                }
            }
        }

        static let configuration = CommandConfiguration(
            commandName: "top",
            abstract: "(beta) Lists the slots with the most keys, memory or traffic.")

        @Option(
            help: ArgumentHelp(
                "The metric to sort by.", valueName: "measure")) var by = Measure.memory

        @Option(help: ArgumentHelp("The maximum number of rows to show.", valueName: "count"))
        var limit = 10

        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard limit > 0 else { throw ValidationError("--limit must be at least 1.") }
        }

        func run() throws {
            let client = try options.client()
            var unreported: [String] = []
            let slots = try client.list(
                "/v1/slots/stats", \SlotStatisticsListDocument.slots,
                query: ["order_by": by.order.rawValue], limit: limit,
                onPage: { unreported += $0.unreported_node_ids })
            let titles = [
                try client.hasDatabases() ? "DATABASE" : "SLOT", "KEYS", "MEMORY", "TRAFFIC",
            ]
            var table = Table(titles, rightAligned: Set(titles))
            for slot in slots {
                table.add(plain: [
                    "\(slot.slot)", Format.count(slot.key_count), Format.bytes(slot.memory_bytes),
                    Format.bytes(slot.bytes_per_second) + "/s",
                ])
            }
            try options.output.print(slots) { table.lines }
            if !unreported.isEmpty { try client.topology().warn(ofUnreported: unreported) }
        }
    }

    struct Assign: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "assign",
            abstract: "(beta) Assigns unassigned slots to a shard. No keys are moved.")

        @Argument(
            help: "Slots and slot ranges; by default all unassigned slots.",
            transform: SlotSet.parse)
        var ranges: SlotSet?

        @Option(help: ArgumentHelp("The target shard, or one of its nodes.", valueName: "node"))
        var to: String

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let client = try options.client()
            let slots = try ranges ?? SlotSet(documents: client.topology().unassigned_slots)
            guard !slots.isEmpty else {
                throw CommandError(
                    "there are no slots to assign, because all slots have an owner",
                    hint: "use 'emberctl slots move' to move assigned slots with their keys")
            }
            try waitForFormerOwner(of: slots, client)
            let assignment = SlotAssignmentDocument(
                shard_id: try client.shard(named: to).shard.id,
                slots: slots.ranges.map { SlotRangeInput($0) })
            let body = SlotAssignmentsDocument(assignments: [assignment])
            try Change(APIRequest("PUT", "/v1/slots/assignments", json: body))
                .changeOwners(with: client, change, output: options.output)
        }

        /// Slots that were just taken from a shard block the plan until its lease is over.
        private func waitForFormerOwner(of slots: SlotSet, _ client: APIClient) throws {
            let deadline = ContinuousClock.now + client.retryTimeout
            while ContinuousClock.now < deadline {
                let held = try client.list(
                    "/v1/slots", \SlotListDocument.ranges, query: ["state": "unassigned"]
                )
                .filter { $0.quarantine_shard_id != nil }
                .map { SlotRangeDocument(start: $0.start, end: $0.end) }
                if SlotSet(documents: held).intersection(slots).isEmpty { return }
                try Interrupt.sleep(.milliseconds(100))
            }
        }
    }

    struct Unassign: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "unassign",
            abstract: "(beta) Unassigns slots, so that no shard serves them.",
            discussion: """
                The keys are not moved. If you assign the slots to another shard, they start empty.
                """)

        @Argument(
            help: "Slots and slot ranges; by default all slots of the --from shard.",
            transform: SlotSet.parse)
        var ranges: SlotSet?

        @Option(
            help: ArgumentHelp(
                "Only unassigns slots of this shard. Accepts a shard or one of its nodes.",
                valueName: "node"))
        var from: String?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func validate() throws {
            guard ranges != nil || from != nil else {
                throw ValidationError("Specify slots, or a shard with --from.")
            }
        }

        func run() throws {
            let client = try options.client()
            var request = APIRequest("DELETE", "/v1/slots/assignments")
            request.query["slots"] = ranges?.ranges.map(\.description).joined(separator: ",")
            request.query["shard_id"] = try from.map { try client.shard(named: $0).shard.id }
            try Change(request).changeOwners(with: client, change, output: options.output)
        }
    }

    struct Open: ParsableCommand {
        static let configuration = CommandConfiguration(
            commandName: "open",
            abstract: "(beta) Opens slots that an operation has left closed to clients.",
            discussion: """
                After a restore or an import that has not succeeded, keys may be missing in these \
                slots. To get the keys first, run 'emberctl restore' with --close-slots instead, \
                or import again. After an export, no key is missing.
                """)

        @Argument(
            help: "Slots and slot ranges, or database numbers; by default all that are closed.",
            transform: SlotSet.parse)
        var ranges: SlotSet?

        @OptionGroup var change: ChangeOptions
        @OptionGroup var options: GlobalOptions

        func run() throws {
            var request = APIRequest("DELETE", "/v1/slots/closures")
            request.query["slots"] = ranges?.ranges.map(\.description).joined(separator: ",")
            var opening = Change(request)
            opening.whenEmpty = "Nothing to do: the slots are open."
            let output = options.output
            guard let reply = try opening.apply(with: options.client(), change, output: output)
            else { return }
            let result: ChangeResultDocument = try reply.decode()
            try output.print(result) { ["The slots are open."] }
        }
    }
}

extension Change {
    fileprivate func changeOwners(
        with client: APIClient, _ options: ChangeOptions, output: OutputFormat
    ) throws {
        guard let reply = try apply(with: client, options, output: output) else { return }
        let result: AssignedSlotsDocument = try reply.decode()
        let assigned = Format.count(result.slots_assigned)
        let all = Format.count(HashSlot.count)
        try output.print(result) { ["\(assigned) of \(all) slots have an owner."] }
    }
}
