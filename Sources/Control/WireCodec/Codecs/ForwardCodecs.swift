import EmberCluster

// Requests of clients that pass between nodes.
//
// field    text name, counted value
// request  node, text operation and path, lists of path parameters, query and header fields
// reply    varint status, list of header fields, counted body

extension ForwardedField: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.text(name)
        writer.counted(value)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let limit = ForwardedRequest.textByteLimit
        let name = try reader.text("name", limit: limit)
        self.init(name, try reader.counted("value", limit: limit))
    }
}

extension ForwardedRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.value(node)
        writer.text(operation)
        writer.text(path)
        writer.list(parameters)
        writer.list(query)
        writer.list(headers)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        self.init(
            to: try reader.value(),
            operation: try reader.text("operation", limit: Self.textByteLimit),
            path: try reader.text("path", limit: Self.textByteLimit),
            parameters: try reader.list("parameters", limit: Self.fieldLimit),
            query: try reader.list("query", limit: Self.fieldLimit),
            headers: try reader.list("headers", limit: Self.fieldLimit))
    }
}

extension ForwardedReply: WireCodable {
    package func encode(into writer: inout WireWriter) {
        writer.varint(UInt64(status))
        writer.list(headers)
        writer.counted(body)
    }

    package init(from reader: inout WireReader) throws(WireError) {
        let status = try reader.number("status", limit: 599)
        guard status >= 200 else { throw reader.error("status", .malformed("it is below 200")) }
        self.init(
            status: status,
            headers: try reader.list("headers", limit: ForwardedRequest.fieldLimit),
            body: try reader.counted("body", limit: Self.bodyByteLimit))
    }
}
