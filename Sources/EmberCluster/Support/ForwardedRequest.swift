/// A request to the API that one node passes to the node that has the answer (see
/// "Any node answers" in ClusterService/DESIGN.md).
///
/// The first node has checked the client's credentials. They do not cross the bus.
package struct ForwardedRequest: Hashable, Sendable {
    /// The maximum number of parameters or header fields in one message.
    package static let fieldLimit = 32
    /// The maximum size in bytes of one name or value.
    package static let textByteLimit = 16 << 10

    /// The intended receiver. It is named because another node may use its address by now.
    package let node: NodeID
    /// The `operationId` in the OpenAPI contract.
    package let operation: String
    package let path: String
    /// The parameters of the path.
    package let parameters: [ForwardedField]
    package let query: [ForwardedField]
    package let headers: [ForwardedField]

    package init(
        to node: NodeID, operation: String, path: String = "", parameters: [ForwardedField] = [],
        query: [ForwardedField] = [], headers: [ForwardedField] = []
    ) {
        self.node = node
        self.operation = operation
        self.path = path
        self.parameters = parameters
        self.query = query
        self.headers = headers
    }
}

/// The answer to a ``ForwardedRequest``, as the client gets it.
package struct ForwardedReply: Hashable, Sendable {
    /// The maximum size of a body in bytes. It must fit a page of slot keys, which is 1 MiB plus a
    /// third for base64. It is no larger because Raft's messages wait behind a reply in the same
    /// stream.
    package static let bodyByteLimit = 2 << 20

    /// The HTTP status, 200 to 599.
    package let status: Int
    package let headers: [ForwardedField]
    package let body: [UInt8]

    package init(status: Int, headers: [ForwardedField] = [], body: [UInt8] = []) {
        self.status = status
        self.headers = headers
        self.body = body
    }
}

/// A parameter or a header field. The value need not be text.
package struct ForwardedField: Hashable, Sendable {
    package let name: String
    package let value: [UInt8]

    package init(_ name: String, _ value: some Sequence<UInt8>) {
        self.name = name
        self.value = Array(value)
    }
}
