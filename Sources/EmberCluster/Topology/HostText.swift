// Host names in user input and in URIs (RFC 3986, section 3.2.2). A URI has brackets around an IPv6
// address. Redis clients expect none, so `resp` has none.

extension NodeAddress {
    /// The host in `text`, in the form of ``host``; nil when the text is no valid host.
    ///
    /// Names, IPv4 and IPv6 addresses are valid. An IPv6 address may have brackets.
    public static func host(_ text: String) -> String? {
        let isBracketed = text.hasPrefix("[") && text.hasSuffix("]")
        let host = isBracketed ? String(text.dropFirst().dropLast()) : text
        guard (1...hostByteLimit).contains(host.utf8.count) else { return nil }
        if isBracketed || host.utf8.contains(UInt8(ascii: ":")) {
            return isIPv6(host[...]) ? host : nil
        }
        return host.utf8.allSatisfy(isNameByte) ? host : nil
    }

    /// `host:port` as a URI writes it: `[::1]:7001`.
    public static func authority(_ host: String, _ port: UInt16) -> String {
        host.utf8.contains(UInt8(ascii: ":")) ? "[\(host)]:\(port)" : "\(host):\(port)"
    }

    /// ``resp`` with an IPv6 address in brackets, for REST, metrics and logs.
    public var respAuthority: String { Self.authority(host, respPort) }

    /// ``bus`` with an IPv6 address in brackets.
    package var busAuthority: String { Self.authority(host, busPort) }

    /// Whether the text is an IPv6 address (RFC 4291, section 2.2), optionally with the zone of a
    /// link-local address (RFC 4007, section 11).
    private static func isIPv6(_ text: Substring) -> Bool {
        let parts = text.split(separator: "%", maxSplits: 1, omittingEmptySubsequences: false)
        if parts.count == 2, parts[1].isEmpty || !parts[1].utf8.allSatisfy(isNameByte) {
            return false
        }
        let halves = parts[0].split(separator: "::", omittingEmptySubsequences: false)
        guard halves.count <= 2 else { return false }
        var count = 0
        for (position, half) in halves.enumerated() where !half.isEmpty {
            guard let groups = groupCount(half, endsAddress: position == halves.count - 1)
            else { return false }
            count += groups
        }
        return halves.count == 2 ? count < 8 : count == 8
    }

    /// The number of 16-bit groups in the text; nil if the text is invalid.
    private static func groupCount(_ text: Substring, endsAddress: Bool) -> Int? {
        let groups = text.split(separator: ":", omittingEmptySubsequences: false)
        var count = 0
        for (position, group) in groups.enumerated() {
            if (1...4).contains(group.utf8.count), group.allSatisfy(\.isHexDigit) {
                count += 1
            } else if endsAddress, position == groups.count - 1, isIPv4(group) {
                count += 2
            } else {
                return nil
            }
        }
        return count
    }

    private static func isIPv4(_ text: Substring) -> Bool {
        let bytes = text.split(separator: ".", omittingEmptySubsequences: false)
        return bytes.count == 4 && bytes.allSatisfy { $0.utf8.count <= 3 && UInt8($0) != nil }
    }

    /// Letters, digits, `-`, `.` and the underscore, which some machine names contain.
    private static func isNameByte(_ byte: UInt8) -> Bool {
        switch byte {
        case UInt8(ascii: "a")...UInt8(ascii: "z"), UInt8(ascii: "A")...UInt8(ascii: "Z"),
            UInt8(ascii: "0")...UInt8(ascii: "9"), UInt8(ascii: "-"), UInt8(ascii: "."),
            UInt8(ascii: "_"):
            true
        default: false
        }
    }
}

extension JoinTarget {
    /// ``resp`` with an IPv6 address in brackets, for REST and logs.
    public var respAuthority: String { NodeAddress.authority(host, respPort) }
}
