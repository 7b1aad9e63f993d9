import ArgumentParser

/// The option of all commands that restore users.
struct CredentialOptions: ParsableArguments {
    @Flag(
        help: """
            Restores users and tokens exactly as they were, including any that were revoked since. \
            Without it, missing users come back disabled and without tokens.
            """)
    var reviveCredentials = false

    /// Says which users a restore has disabled, and how to enable them.
    static func advice(aboutDisabled users: [String]?) -> [StyledText] {
        guard let users, !users.isEmpty else { return [] }
        return [
            "These users are disabled, and have no tokens: \(users.joined(separator: ", "))",
            "  Enable one that is still valid:  emberctl user update NAME --enable",
        ]
    }
}
