extension CommandFamily {
    package static let sortedSets = CommandFamily(
        "sortedSets", key: "zset",
        rows: [])
}
