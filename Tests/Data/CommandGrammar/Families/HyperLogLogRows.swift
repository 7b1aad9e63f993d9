extension CommandFamily {
    package static let hyperLogLogs = CommandFamily(
        "hyperLogLogs", key: "hll",
        rows: [])
}
