package import Keyspace

/// A server that `MIGRATE` sends keys to.
package struct KeyDelivery: Sendable {
    package let address: ImportAddress
    package let credentials: SourceCredentials?
    package let database: Int
    /// How long each answer may take.
    package let timeout: Duration

    package init(
        to address: ImportAddress, credentials: SourceCredentials?, database: Int,
        timeout: Duration
    ) {
        self.address = address
        self.credentials = credentials
        self.database = database
        self.timeout = timeout
    }

    /// `RESTORE-ASKING` is what nodes of a Redis Cluster send to each other. Every server knows it.
    package static func request(for parcel: KeyParcel, replaces: Bool) -> [UInt8] {
        var words = [
            Array("RESTORE-ASKING".utf8), parcel.key, Array("\(parcel.timeToLive)".utf8),
            parcel.payload,
        ]
        if replaces { words.append(Array("REPLACE".utf8)) }
        var bytes: [UInt8] = []
        appendRequest(words, to: &bytes)
        return bytes
    }
}
