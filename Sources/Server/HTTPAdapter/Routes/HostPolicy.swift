// Keeps web pages away from the API. A page can point a name of its own at this node's address (DNS
// rebinding), and the browser then lets it read the replies. Such requests carry that name in
// `Host`. Without that trick a page can still send some changes blindly, and these carry `Origin`.

import EmberCluster
import HTTPServer

/// Decides by the fields `Host` and `Origin` whether a request is served.
struct HostPolicy: Sendable {
    /// Names that the operator has allowed, as hosts and as origins.
    private let allowed: Set<String>
    /// Names of the node itself. A page at another port of such a host is foreign.
    private let own: Set<String>

    init(allowed: [String], own: [String]) {
        self.allowed = Set(allowed.map { Self.normalized($0[...]) })
        self.own = Set((own + ["localhost"]).map { Self.normalized($0[...]) })
    }

    /// - Parameter announced: The hosts of the cluster's members; asked only for an unknown name.
    func refusal(
        _ method: HTTPMethod, path: String, host: String?, origin: String?,
        announced: () -> [String]
    ) -> HTTPRefusal? {
        // A browser always sends the field. Load balancers often do not.
        guard let host, !host.isEmpty else { return nil }
        // A probe is not checked, so its cost does not grow with the members.
        if !Self.isIPv4(host), !Self.isProbe(path), !isKnown(host, announced) {
            return .foreignHost(host)
        }
        guard let origin, !method.isRead, !isOwn(origin, for: host), !Self.isProbe(path) else {
            return nil
        }
        return .foreignOrigin(origin)
    }

    /// Load balancers and supervisors use names of their own, and learn no secret from these.
    private static func isProbe(_ path: String) -> Bool {
        path == "/livez" || path == "/readyz" || path.hasPrefix("/role/")
    }

    private func isKnown(_ authority: String, _ announced: () -> [String]) -> Bool {
        guard let name = Self.host(in: authority[...]) else { return false }
        // Only an IPv6 address has a colon.
        return name.utf8.contains(UInt8(ascii: ":")) || own.contains(name) || allowed.contains(name)
            || announced().contains { Self.normalized($0[...]) == name }
    }

    /// An address is not enough here: anybody can serve a page from one.
    private func isOwn(_ origin: String, for host: String) -> Bool {
        guard let scheme = ["http://", "https://"].first(where: origin.hasPrefix) else {
            return false
        }
        let authority = origin.dropFirst(scheme.count)
        return host.isEqualIgnoringASCIICase(to: String(authority))
            || Self.host(in: authority).map(allowed.contains) == true
    }

    /// Whether this is four numbers and perhaps a port. No name has this form, because no top-level
    /// domain is a number. Most requests end here, so nothing is allocated.
    private static func isIPv4(_ authority: String) -> Bool {
        var dots = 0
        for byte in authority.utf8 where !isDigit(byte) && byte != UInt8(ascii: ":") {
            guard byte == UInt8(ascii: ".") else { return false }
            dots += 1
        }
        return dots == 3
    }

    /// The host of `host[:port]`, normalized; nil if the text has another form.
    private static func host(in authority: Substring) -> String? {
        var host = authority
        if let colon = authority.lastIndex(of: ":"),
            authority[colon...].utf8.dropFirst().allSatisfy(isDigit)
        {
            host = authority[..<colon]
        }
        return NodeAddress.host(String(host)).map { normalized($0[...]) }
    }

    /// Names have no case, and may end with the dot of the root.
    private static func normalized(_ name: Substring) -> String {
        (name.hasSuffix(".") ? name.dropLast() : name).lowercased()
    }

    private static func isDigit(_ byte: UInt8) -> Bool { byte &- UInt8(ascii: "0") < 10 }
}
