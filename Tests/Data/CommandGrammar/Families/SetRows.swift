extension CommandFamily {
    package static let sets = CommandFamily(
        "sets", key: "set",
        rows: [])
}
