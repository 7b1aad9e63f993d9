extension Command {
    static let streams = streamEntries + streamGroups + streamInfo

    private static let streamEntries = [
        Command(
            "xadd", -5, [.write, .denyOOM, .fast],
            keys: [
                .at(
                    1, [.readWrite, .update],
                    notes: "UPDATE instead of INSERT because of the optional trimming feature")
            ], .stream, tips: [.nondeterministicOutput]
        ) { $0.xadd($1, into: &$2) },
        Command("xlen", 2, [.readOnly, .fast], keys: .inspects, .stream) { $0.xlen($1, into: &$2) },
        Command("xrange", -4, [.readOnly], keys: .reads, .stream) {
            $0.xrange($1, isReversed: false, into: &$2)
        },
        Command("xrevrange", -4, [.readOnly], keys: .reads, .stream) {
            $0.xrange($1, isReversed: true, into: &$2)
        },
        Command("xread", -4, [.readOnly, .blocking], keys: [streamsToRead(from: 1)], .stream) {
            $0.xread($1, into: &$2)
        },
        Command("xdel", -3, [.write, .fast], keys: .deletes, .stream) { $0.xdel($1, into: &$2) },
        Command(
            "xtrim", -4, [.write], keys: .deletes, .stream, tips: [.nondeterministicOutput],
            mayTakeLong: true
        ) { $0.xtrim($1, into: &$2) },
        Command("xsetid", -3, [.write, .denyOOM, .fast], keys: .updates, .stream) {
            $0.xsetid($1, into: &$2)
        },
    ]

    private static let streamGroups = [
        Command(
            "create", -5, [.write, .denyOOM], keys: [.at(2, [.readWrite, .insert])], .stream,
            in: "xgroup"
        ) { $0.xgroupCreate($1, into: &$2) },
        Command(
            "setid", -5, [.write], keys: [.at(2, [.readWrite, .update])], .stream, in: "xgroup"
        ) { $0.xgroupSetID($1, into: &$2) },
        Command(
            "destroy", 4, [.write], keys: [.at(2, [.readWrite, .delete])], .stream,
            mayTakeLong: true, in: "xgroup"
        ) { $0.xgroupDestroy($1, into: &$2) },
        Command(
            "createconsumer", 5, [.write, .denyOOM], keys: [.at(2, [.readWrite, .insert])], .stream,
            in: "xgroup"
        ) { $0.xgroupCreateConsumer($1, into: &$2) },
        Command(
            "delconsumer", 5, [.write], keys: [.at(2, [.readWrite, .delete])], .stream,
            mayTakeLong: true, in: "xgroup"
        ) { $0.xgroupDeleteConsumer($1, into: &$2) },
        Command(
            "xreadgroup", -7, [.write, .blocking], keys: [streamsToRead(from: 4)], .stream,
            diskUse: .consumes
        ) { $0.xreadgroup($1, into: &$2) },
        Command("xack", -4, [.write, .fast], keys: .updates, .stream, diskUse: .deletes) {
            $0.xack($1, into: &$2)
        },
        Command(
            "xpending", -3, [.readOnly], keys: .reads, .stream, tips: [.nondeterministicOutput],
            mayTakeLong: true
        ) { $0.xpending($1, into: &$2) },
        Command(
            "xclaim", -6, [.write, .fast], keys: .updates, .stream, tips: [.nondeterministicOutput],
            mayTakeLong: true, diskUse: .consumes
        ) { $0.xclaim($1, into: &$2) },
        Command(
            "xautoclaim", -6, [.write, .fast], keys: .deletes, .stream,
            tips: [.nondeterministicOutput], mayTakeLong: true, diskUse: .consumes
        ) { $0.xautoclaim($1, into: &$2) },
    ]

    private static let streamInfo = [
        Command(
            "stream", -3, [.readOnly], keys: [.at(2, [.readOnly, .access])], .stream, in: "xinfo"
        ) { $0.xinfoStream($1, into: &$2) },
        Command(
            "groups", 3, [.readOnly], keys: [.at(2, [.readOnly, .access])], .stream, in: "xinfo"
        ) { $0.xinfoGroups($1, into: &$2) },
        Command(
            "consumers", 4, [.readOnly], keys: [.at(2, [.readOnly, .access])], .stream,
            tips: [.nondeterministicOutput], in: "xinfo"
        ) { $0.xinfoConsumers($1, into: &$2) },
    ]

    private static func streamsToRead(from position: Int) -> KeySpec {
        KeySpec(
            .keyword("STREAMS", from: position), .range(last: -1, step: 1, limit: 2),
            [.readOnly, .access]
        ).found { (StreamReadOptions.keyPositions(in: $0), .access) }
    }
}
