extension CommandFamily {
    package static let hashes = CommandFamily(
        "hashes", key: "hash",
        rows: [])
}
