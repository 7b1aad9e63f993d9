import EmberCluster

/// One entry of `--founders`: `HOST[:PORT][@BUSPORT]`, as `CLUSTER NODES` writes an address.
struct FounderName: CustomStringConvertible {
    /// As it was given.
    let description: String
    private let host: String
    private var port: UInt16?
    private var busPort: UInt16?

    /// Nil for any other text. An IPv6 address needs brackets before a port.
    init?(_ text: Substring) {
        description = String(text)
        var rest = text
        if let mark = rest.lastIndex(of: "@") {
            guard let number = UInt16(rest[mark...].dropFirst()), number > 0 else { return nil }
            busPort = number
            rest = rest[..<mark]
        }
        if NodeAddress.host(String(rest)) == nil, let mark = rest.lastIndex(of: ":") {
            guard let number = UInt16(rest[mark...].dropFirst()), number > 0 else { return nil }
            port = number
            rest = rest[..<mark]
        }
        guard let host = NodeAddress.host(String(rest)) else { return nil }
        self.host = host.lowercased()
    }

    /// All nodes have the same settings, so missing ports are this node's own. Another RESP port
    /// has the usual bus port.
    ///
    /// - Returns: Nil if a port is missing and does not follow from these.
    func target(own: (resp: Int, bus: Int)) -> JoinTarget? {
        let resp = port.map { Int($0) } ?? own.resp
        let usual = resp == own.resp ? own.bus : resp + JoinTarget.busPortOffset
        guard resp > 0, let bus = busPort ?? UInt16(exactly: usual), bus > 0 else { return nil }
        return JoinTarget(host: host, respPort: UInt16(resp), busPort: bus)
    }
}

extension SettingType<[FounderName]> {
    static var founders: Self {
        Self(unit: "HOST[:PORT],...", show: { _ in nil }) { text, problems in
            text.split { $0 == "," || $0.isWhitespace }.compactMap { entry in
                if let name = FounderName(entry) { return name }
                problems.append("'\(entry)' is not HOST, HOST:PORT or HOST:PORT@BUSPORT")
                return nil
            }
        }
    }
}
