import RESPCodec

extension Command {
    static let hyperLogLogs = [
        Command("pfadd", -2, [.write, .denyOOM, .fast], keys: .inserts, .hyperLogLog) {
            $0.pfadd($1, into: &$2)
        },
        Command(
            "pfcount", -2, [.readOnly],
            keys: [
                .at(
                    1, through: -1, [.readWrite, .access],
                    notes: """
                        RW because it may change the internal representation of the key, and \
                        propagate to replicas
                        """)
            ], .hyperLogLog
        ) { $0.pfcount($1, into: &$2) },
        Command(
            "pfmerge", -2, [.write, .denyOOM],
            keys: [
                .at(1, [.readWrite, .access, .insert]), .at(2, through: -1, [.readOnly, .access]),
            ], .hyperLogLog
        ) { $0.pfmerge($1, into: &$2) },
        Command(
            "pfdebug", 3, [.write, .denyOOM, .admin], keys: [.at(2, [.readWrite, .access])],
            .hyperLogLog
        ) { $0.pfdebug($1, into: &$2) },
        Command(
            "pfselftest", 1, [.admin], .hyperLogLog, touchesKeys: false,
            onKeyspace: { _, _, reply in selfTest(into: &reply) }),
    ]
}

/// Adds the same elements to plain registers and to a value that begins sparse and becomes dense.
/// Both must give the same count, within six standard errors of the truth. Takes a millisecond.
private func selfTest(into reply: inout ReplyWriter) {
    var registers = HyperLogLogRegisters()
    var editor = try? HyperLogLogEditor(nil, sparseByteLimit: 512)
    var checkpoint = 1
    for number in 1...10_000 {
        let register = withUnsafeBytes(of: number.littleEndian) { HyperLogLog.register(for: $0) }
        registers.raise(register)
        _ = try? editor?.raise(register)
        guard number == checkpoint else { continue }
        checkpoint *= 10
        let count = registers.count()
        guard editor?.bytes.withUnsafeBytes({ HyperLogLog($0)?.count() }) == count,
            abs(Double(count) - Double(number)) <= 1 + 0.05 * Double(number)
        else { return reply.error(text: "TESTFAILED \(number) elements have a wrong count") }
    }
    reply.ok()
}
