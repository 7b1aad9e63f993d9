// The layouts of the questions about clients, and of their answers. Fields follow each other in
// the order of their types' properties. Enums are written by name.

import EmberCluster
package import WireCodec

extension ClientFilter: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.bool(id != nil)
        if let id { writer.varint(id) }
        for text in [address, host, name, user] { writer.optionalShortText(text) }
        writer.optionalAmount(idleMin.map { Int($0.wholeMilliseconds) })
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        if try reader.bool("has id") { id = try reader.varint("id") }
        address = try reader.optionalShortText("address")
        host = try reader.optionalShortText("host")
        name = try reader.optionalShortText("name")
        user = try reader.optionalShortText("user")
        if try reader.bool("has idle time") {
            idleMin = .milliseconds(try reader.number("idle time", limit: AnswerLimit.milliseconds))
        }
    }
}

extension ClientQuery: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(filter)
        for field in Field.allCases { writer.bool(grouping.contains(field)) }
        writer.shortText(order.rawValue)
        writer.amount(count, limit: Self.countLimit)
        writer.list(keys)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let filter: ClientFilter = try reader.value()
        var grouping: Set<Field> = []
        for field in Field.allCases where try reader.bool("is grouped") { grouping.insert(field) }
        guard let order = Order(rawValue: try reader.shortText("order")) else {
            throw reader.error("order", .malformed("an unknown order"))
        }
        self.init(
            filter, groupedBy: grouping, order: order,
            count: try reader.number("count", limit: Self.countLimit))
        keys = try reader.list("keys", limit: Self.countLimit, elementByteCountMin: 3)
    }
}

extension ClientReport: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(connectionCount)
        writer.list(connections)
        writer.list(groups)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        connectionCount = try reader.amount("connection count")
        let limit = ClientQuery.countLimit
        connections = try reader.list("connections", limit: limit, elementByteCountMin: 53)
        groups = try reader.list("groups", limit: limit, elementByteCountMin: 48)
    }
}

extension ClientConnection: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(id)
        writer.shortText(address)
        writer.value(key)
        writer.value(usage)
        for text in [library, flags, lastCommand] { writer.shortText(text) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            id: try reader.counter("id"), address: try reader.shortText("address"),
            key: try reader.value(), usage: try reader.value())
        library = try reader.shortText("library")
        flags = try reader.shortText("flags")
        lastCommand = try reader.shortText("last command")
    }
}

extension ClientGroup: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(key)
        writer.value(usage)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(key: try reader.value(), usage: try reader.value())
    }
}

extension ClientGroup.Key: WireCodable {
    package func encode(into writer: inout WireWriter) {
        for text in [host, name, user] { writer.shortText(text) }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            host: try reader.shortText("host"), name: try reader.shortText("name"),
            user: try reader.shortText("user"))
    }
}

extension ClientUsage: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(connectionCount)
        writer.amount(idleCount)
        writer.real(commandsPerSecond)
        writer.real(receivedBytesPerSecond)
        writer.real(sentBytesPerSecond)
        writer.real(timeShare)
        writer.real(disconnectsPerSecond)
        writer.amount(unreadByteCount)
        writer.amount(idleMilliseconds)
        writer.amount(ageMilliseconds)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init()
        connectionCount = try reader.amount("connections")
        idleCount = try reader.amount("idle connections")
        commandsPerSecond = try reader.real("commands")
        receivedBytesPerSecond = try reader.real("received bytes")
        sentBytesPerSecond = try reader.real("sent bytes")
        timeShare = try reader.real("time share")
        disconnectsPerSecond = try reader.real("disconnects")
        unreadByteCount = try reader.amount("unread bytes")
        idleMilliseconds = try reader.amount("idle time")
        ageMilliseconds = try reader.amount("age")
    }
}

extension ClosedClients: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.amount(closedCount)
        writer.amount(pendingCount)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            closedCount: try reader.amount("closed"), pendingCount: try reader.amount("pending"))
    }
}
