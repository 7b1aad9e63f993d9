extension CommandFamily {
    package static let streams = CommandFamily(
        "streams", key: "stream",
        rows: [])
}
