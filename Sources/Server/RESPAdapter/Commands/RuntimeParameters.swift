/// The parameters of Redis that `CONFIG SET` and `emberctl config set` change.
package enum RuntimeParameters {
    /// With the names that they had before Redis 7.0.
    package static var names: [String] {
        ConfigParameter.all.flatMap { parameter -> [String] in
            guard case .variable = parameter.kind else { return [] }
            return parameter.names.map { "\($0)" }
        }
    }
}
