extension Finding {
    /// The commands that a finding suggests. A rule that offers several must say whether they are
    /// steps or alternatives. Otherwise a script could run all alternatives, and for example both
    /// restore lost keys and accept their loss.
    package struct Commands: Hashable, Sendable {
        /// How the commands are meant to be run. The docstrings of the cases are copied into
        /// `deploy/docs/reference/findings.md`.
        package enum Kind: String, CaseIterable, Sendable {
            /// Run all commands in their order, and stop if one fails.
            case steps
            /// Run at most one command, and only if the remedy says that it applies to your case.
            case alternatives
        }

        package let kind: Kind
        package private(set) var all: [Remedy]

        private init(_ kind: Kind, _ all: [Remedy]) {
            self.kind = kind
            self.all = all
        }

        static let empty = Self(.steps, [])

        /// Suggests a single command. It counts as an alternative and not as a step, so that
        /// scripts do not run it blindly: it is often the last resort, such as removing a node that
        /// may come back.
        static func only(_ command: Remedy) -> Self { Self(.alternatives, [command]) }

        /// Suggests commands that must all be run, in order. Do not mix API requests with shell
        /// commands here, because the API also lists the requests alone, and that list would lack a
        /// step.
        static func steps(_ commands: [Remedy]) -> Self { Self(.steps, commands) }

        static func alternatives(_ commands: [Remedy]) -> Self { Self(.alternatives, commands) }

        mutating func removeAll(where isRemoved: (Remedy) -> Bool) {
            all.removeAll(where: isRemoved)
        }
    }
}
