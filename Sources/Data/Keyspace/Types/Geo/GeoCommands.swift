extension Command {
    static let geo = [
        Command("geoadd", -5, [.write, .denyOOM], keys: .updates, .geo) {
            $0.geoadd($1, into: &$2)
        },
        Command("geodist", -4, [.readOnly], keys: .reads, .geo) { $0.geodist($1, into: &$2) },
        Command("geohash", -2, [.readOnly], keys: .reads, .geo) { $0.geohash($1, into: &$2) },
        Command("geopos", -2, [.readOnly], keys: .reads, .geo) { $0.geopos($1, into: &$2) },
        Command(
            "georadius", -6, [.write, .denyOOM],
            keys: [
                .at(1, [.readOnly, .access]), destination("STORE", from: 6),
                destination("STOREDIST", from: 6),
            ], .geo
        ) { $0.geosearch($1, .radius, into: &$2) },
        Command("georadius_ro", -6, [.readOnly], keys: .reads, .geo) {
            $0.geosearch($1, .radius, into: &$2)
        },
        Command(
            "georadiusbymember", -5, [.write, .denyOOM],
            keys: [
                .at(1, [.readOnly, .access]), destination("STORE", from: 5),
                destination("STOREDIST", from: 5),
            ], .geo
        ) { $0.geosearch($1, .radiusByMember, into: &$2) },
        Command("georadiusbymember_ro", -5, [.readOnly], keys: .reads, .geo) {
            $0.geosearch($1, .radiusByMember, into: &$2)
        },
        Command("geosearch", -7, [.readOnly], keys: .reads, .geo) {
            $0.geosearch($1, .search, into: &$2)
        },
        Command(
            "geosearchstore", -8, [.write, .denyOOM],
            keys: [.at(1, [.overwrite, .update]), .at(2, [.readOnly, .access])], .geo
        ) { $0.geosearch($1, .searchAndStore, into: &$2) },
    ]

    private static func destination(_ word: StaticString, from position: Int) -> KeySpec {
        KeySpec(
            .keyword(word, from: position), .range(last: 0, step: 1, limit: 0),
            [.overwrite, .update])
    }
}
