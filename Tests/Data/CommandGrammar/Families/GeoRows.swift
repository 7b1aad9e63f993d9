extension CommandFamily {
    package static let geo = CommandFamily(
        "geo", key: "geo",
        rows: [])
}
