/// A primary executes the requests that it has received, also when their sender has closed the
/// connection or has stopped. An old value or an old `FLUSHALL` could then follow newer writes.
///
/// So every connection of an import has the same name, and first closes the others of that name.
/// It sends nothing else until it has both replies.
package enum TargetFence {
    /// A primary lets a connection of this name write to the slots that an import has closed.
    package static let name = "ember-import"

    package static let requests = [
        request("CLIENT", "SETNAME", name), request("CLIENT", "KILL", "NAME", name),
    ]

    /// With the login before them. A node without a secret refuses it, and needs none.
    package static func requests(after credentials: SourceCredentials?) -> [[UInt8]] {
        (credentials.map { [$0.request] } ?? []) + requests
    }
}
