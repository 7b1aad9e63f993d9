extension CommandFamily {
    package static let sort = CommandFamily(
        "sort", key: "list",
        rows: [])
}
