import EmberCluster

/// How to carry out a remedy. Words in capitals are placeholders that the operator fills in.
enum RemedyRecipe {
    /// An API request, and the arguments with which `emberctl` sends the same request.
    struct Call {
        var method: String
        /// The path with its query, percent-encoded.
        var path: String
        var body: (any Encodable)?
        /// The node that must receive the request; nil if any node will do.
        var node: NodeID?
        var arguments: [String]
        /// Whether `emberctl` needs the URL of the node, because it cannot look the node up.
        var namesEndpoint = false
    }

    case call(Call)
    case shell(String)

    static func read(_ path: String, from node: NodeID? = nil, emberctl arguments: String...)
        -> Self
    {
        .call(Call(method: "GET", path: path, node: node, arguments: arguments))
    }

    static func change(
        _ method: String, _ path: String, _ body: (any Encodable)? = nil,
        emberctl arguments: [String]
    ) -> Self {
        .call(Call(method: method, path: path, body: body, arguments: arguments))
    }
}
