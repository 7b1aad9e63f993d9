extension CommandFamily {
    package static let bits = CommandFamily(
        "bits", key: "string",
        rows: [])
}
