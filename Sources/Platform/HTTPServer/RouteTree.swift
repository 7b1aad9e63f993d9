/// Finds the endpoint of a request by its path's segments.
///
/// A literal segment is preferred to a named one, and the choice is not taken back further down, so
/// `/slots/{slot}` never sees `assignments` if `/slots/assignments` exists.
///
/// It is not generic like the router around it, because every request comes through here.
struct RouteTree: Sendable {
    enum Finding {
        case endpoint(HTTPEndpoint.Match)
        /// The path has other methods only: those in `allow`.
        case noMethod(template: String, allow: String)
        case noPath
    }

    private struct Node {
        var literals: [String: Int] = [:]
        var parameter: (name: String, node: Int)?
        /// A handful at most: compared one by one, which beats hashing.
        var endpoints: [(method: HTTPMethod, endpoint: HTTPEndpoint)] = []
        var template = ""
        /// The value of `Allow`; empty while no route ends here.
        var allow = ""

        func endpoint(_ method: HTTPMethod) -> HTTPEndpoint? {
            endpoints.first { $0.method == method }?.endpoint
        }
    }

    private var nodes = [Node()]
    /// The node of each template without names, by the whole path: the way of the hot reads.
    private var literalPaths: [String: Int] = [:]

    // MARK: Registration

    /// - Precondition: The template has no endpoint for this method yet.
    mutating func add(_ method: HTTPMethod, _ template: RouteTemplate, _ endpoint: HTTPEndpoint) {
        let node = template.segments.reduce(0) { child(of: $0, at: $1, in: template) }
        precondition(nodes[node].endpoint(method) == nil, "\(method) \(template) is routed twice")
        nodes[node].endpoints.append((method, endpoint))
        nodes[node].template = template.description
        nodes[node].allow = Self.allow(nodes[node].endpoints.map(\.method))
        if template.parameterNames.isEmpty { literalPaths[template.description] = node }
    }

    private mutating func child(
        of node: Int, at segment: RouteTemplate.Segment, in template: RouteTemplate
    ) -> Int {
        let next = nodes.count
        switch segment {
        case .literal(let name):
            if let known = nodes[node].literals[name] { return known }
            nodes[node].literals[name] = next
        case .parameter(let name):
            if let known = nodes[node].parameter {
                precondition(known.name == name, "\(template): this place is \(known.name)")
                return known.node
            }
            nodes[node].parameter = (name, next)
        }
        nodes.append(Node())
        return next
    }

    /// In alphabetical order, with HEAD beside GET.
    private static func allow(_ methods: some Collection<HTTPMethod>) -> String {
        var names = Set(methods.map(\.rawValue))
        if names.contains(HTTPMethod.get.rawValue) { names.insert(HTTPMethod.head.rawValue) }
        return names.sorted().joined(separator: ", ")
    }

    // MARK: Matching

    func find(_ method: HTTPMethod, _ path: String) -> Finding {
        if let node = literalPaths[path] { return finding(method, node, [:]) }
        guard let (node, parameters) = walk(path) else { return .noPath }
        return finding(method, node, parameters)
    }

    private func finding(
        _ method: HTTPMethod, _ node: Int, _ parameters: [String: String]
    ) -> Finding {
        guard let endpoint = nodes[node].endpoint(method == .head ? .get : method) else {
            return .noMethod(template: nodes[node].template, allow: nodes[node].allow)
        }
        return .endpoint(HTTPEndpoint.Match(endpoint, parameters: parameters))
    }

    /// Nil if no route ends where the path does.
    private func walk(_ path: String) -> (Int, [String: String])? {
        guard path.utf8.first == UInt8(ascii: "/") else { return nil }
        var node = 0
        var parameters: [String: String] = [:]
        // A trailing slash leaves an empty segment, which nothing matches: it is another path.
        let segments = path.dropFirst().split(separator: "/", omittingEmptySubsequences: false)
        for segment in segments where path.utf8.count > 1 {
            guard let segment = PercentCoding.decodeText(segment), !segment.isEmpty else {
                return nil
            }
            if let next = nodes[node].literals[segment] {
                node = next
            } else if let parameter = nodes[node].parameter {
                parameters[parameter.name] = segment
                node = parameter.node
            } else {
                return nil
            }
        }
        return nodes[node].allow.isEmpty ? nil : (node, parameters)
    }
}
