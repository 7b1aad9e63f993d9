// Checks that many fields of requests share. Each failure is a 400 that names the location: a JSON
// pointer into the body, or the name of a parameter.

import EmberCluster

extension String {
    /// The id of a node, a shard or a cluster that this text spells.
    func identifier<Subject>(at location: String) throws(Problem) -> HexIdentifier<Subject> {
        guard let id = HexIdentifier<Subject>(hex: self) else {
            throw Problem(fault: "must be 40 hexadecimal digits", at: location)
        }
        return id
    }

    /// The text itself, if it may be the name of a zone.
    func zone(at location: String) throws(Problem) -> String {
        guard ClusterNode.isLabel(self) else {
            throw Problem(
                fault: "a zone must be \(ClusterNode.labelRule), without spaces", at: location)
        }
        return self
    }

    /// The case that has this text as its name.
    func choice<Value: CaseIterable>(
        _ name: KeyPath<Value, String>, at location: String
    ) throws(Problem) -> Value {
        guard let value = Value.allCases.first(where: { $0[keyPath: name] == self }) else {
            let names = Value.allCases.map { $0[keyPath: name] }.joined(separator: ", ")
            throw Problem(fault: "must be one of \(names)", at: location)
        }
        return value
    }
}

extension Comparable {
    /// The value itself, if it is in the range.
    func limited(to range: ClosedRange<Self>, at location: String) throws(Problem) -> Self {
        guard range.contains(self) else {
            throw Problem(
                fault: "must be from \(range.lowerBound) to \(range.upperBound)", at: location)
        }
        return self
    }
}

/// The value of a check by the service, whose refusal becomes a problem.
///
/// - Parameter location: Where the checked object stands in the body.
func validated<Value>(
    _ check: @autoclosure () throws(ClusterError) -> Value, at location: String = ""
) throws(Problem) -> Value {
    do { return try check() } catch {
        guard case .invalidArgument(let pointer, let message) = error else { throw Problem(error) }
        throw Problem(fault: message, at: location + pointer)
    }
}
