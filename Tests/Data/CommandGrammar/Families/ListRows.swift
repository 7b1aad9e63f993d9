extension CommandFamily {
    package static let lists = CommandFamily(
        "lists", key: "list",
        rows: [])
}
