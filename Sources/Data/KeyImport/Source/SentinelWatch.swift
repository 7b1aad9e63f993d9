// Sentinels that watch a source decide which of its servers is the primary.

/// One sentinel's answer about a primary.
package struct SentinelReport: Sendable {
    let primary: ImportAddress
    /// Each failover raises it.
    let epoch: UInt64
    let isFailingOver: Bool

    /// While a failover ends, only the second reply names the promoted replica.
    package static func requests(for name: String) -> [[UInt8]] {
        [request("SENTINEL", "MASTER", name), request("SENTINEL", "GET-MASTER-ADDR-BY-NAME", name)]
    }

    /// - Parameter replies: To ``requests(for:)``.
    /// - Throws: ``ImportError/refused(_:)`` unless it is a sentinel that knows the name.
    package init(_ replies: [Reply]) throws(ImportError) {
        if let error = replies.lazy.compactMap(\.error).first { throw error }
        let texts = replies.map { ($0.strings ?? []).map { String(decoding: $0, as: UTF8.self) } }
        guard texts.count == 2, texts[1].count == 2 else { throw .protocolBroken }
        func field(_ name: String) -> String? {
            stride(from: 1, to: texts[0].count, by: 2).first { texts[0][$0 - 1] == name }
                .map { texts[0][$0] }
        }
        guard let primary = ImportAddress(texts[1][0][...], texts[1][1][...]),
            let epoch = field("config-epoch").flatMap({ UInt64($0) })
        else { throw .protocolBroken }
        self.primary = primary
        self.epoch = epoch
        isFailingOver =
            field("flags")?.split(separator: ",").contains("failover_in_progress") == true
    }
}

/// The primary by the newest configuration that a sentinel has reported.
struct SentinelWatch: Sendable {
    private let sentinelCount: Int
    private var epoch: UInt64 = 0
    private(set) var primary: ImportAddress?
    /// Why another server may be the primary now, or soon; nil if nothing suggests that.
    private(set) var obstacle: String?

    init(sentinelCount: Int) { self.sentinelCount = sentinelCount }

    /// Takes the reports of the sentinels that have answered in one round.
    ///
    /// A sentinel that was cut off names a former primary. So a lower epoch counts only if all have
    /// answered: then they were set up anew.
    mutating func update(_ reports: [SentinelReport]) {
        guard let newest = reports.map(\.epoch).max(),
            newest >= epoch || reports.count == sentinelCount
        else {
            obstacle = "no sentinel answers that knows the last failover"
            return
        }
        let named = reports.filter { $0.epoch == newest }.map(\.primary)
        if !named.contains(where: { $0 == primary }) { primary = named[0] }
        epoch = newest
        obstacle = reports.contains(where: \.isFailingOver) ? "the sentinels are failing over" : nil
    }
}
