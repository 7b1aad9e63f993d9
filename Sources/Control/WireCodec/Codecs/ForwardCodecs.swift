import EmberCluster

// The byte layouts of the API requests that one node forwards to another, and of their replies.
//
// ServiceRequest  0 request, or 1 node and counted question
// ServiceReply    0 reply, or 1 counted answer
//
// field    text name, counted value
// request  node, text operation and path, lists of path parameters, query and header fields
// reply    varint status, list of header fields, counted body

extension ServiceRequest: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .client(let request): writer.kind(0, request)
        case .question(let bytes, let node):
            writer.kind(1, node)
            writer.counted(bytes)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("service request") {
        case 0: self = .client(try reader.value())
        case 1:
            let node: NodeID = try reader.value()
            let bytes = try reader.counted("question", limit: Self.questionByteLimit)
            self = .question(bytes, to: node)
        case let kind: throw reader.error("service request", .unknownKind(UInt64(kind)))
        }
    }
}

extension ServiceReply: WireCodable {
    package func encode(into writer: inout WireWriter) {
        switch self {
        case .client(let reply): writer.kind(0, reply)
        case .answer(let bytes):
            writer.uint8(1)
            writer.counted(bytes)
        }
    }

    package init(from reader: inout WireReader) throws(WireError) {
        switch try reader.uint8("service reply") {
        case 0: self = .client(try reader.value())
        case 1: self = .answer(try reader.counted("answer", limit: Self.answerByteLimit))
        case let kind: throw reader.error("service reply", .unknownKind(UInt64(kind)))
        }
    }
}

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
