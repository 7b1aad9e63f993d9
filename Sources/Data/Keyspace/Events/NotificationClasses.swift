/// The keyspace notifications that a node publishes: the value of `notify-keyspace-events` (Redis
/// documentation, "Keyspace notifications").
package struct NotificationClasses: OptionSet, Sendable {
    package let rawValue: UInt16
    package init(rawValue: UInt16) { self.rawValue = rawValue }

    package static var generic: Self { Self(rawValue: 1 << 0) }
    package static var string: Self { Self(rawValue: 1 << 1) }
    package static var list: Self { Self(rawValue: 1 << 2) }
    package static var set: Self { Self(rawValue: 1 << 3) }
    package static var hash: Self { Self(rawValue: 1 << 4) }
    package static var sortedSet: Self { Self(rawValue: 1 << 5) }
    package static var expired: Self { Self(rawValue: 1 << 6) }
    package static var evicted: Self { Self(rawValue: 1 << 7) }
    package static var stream: Self { Self(rawValue: 1 << 8) }
    package static var newKey: Self { Self(rawValue: 1 << 10) }
    /// Events are published on `__keyspace@0__:` and the key.
    package static var keyspaceChannels: Self { Self(rawValue: 1 << 11) }
    /// Events are published on `__keyevent@0__:` and the name of the event.
    package static var eventChannels: Self { Self(rawValue: 1 << 12) }
    package static var keyMiss: Self { Self(rawValue: 1 << 13) }

    /// One letter for each bit. Redis has `d` for modules, so it is accepted.
    private static let letters = Array("g$lshzxetdnKEm")
    /// The letter `A` stands for the classes before `n`.
    private static var all: Self { Self(rawValue: newKey.rawValue - 1) }

    /// Nil if a letter is unknown.
    package init?(letters text: String) {
        self = []
        for letter in text {
            if let bit = Self.letters.firstIndex(of: letter) {
                formUnion(Self(rawValue: 1 << UInt16(bit)))
            } else {
                guard letter == "A" else { return nil }
                formUnion(.all)
            }
        }
    }

    /// The letters in the order of Redis. Unlike in Redis 7.0, `A` does not hide `n`.
    package var letters: String {
        let rest = contains(.all) ? subtracting(.all) : self
        let bits = Self.letters.indices.filter { rest.rawValue & (1 << UInt16($0)) != 0 }
        return (contains(.all) ? "A" : "") + String(bits.map { Self.letters[$0] })
    }

    /// The classes whose events reach a channel.
    var published: Self {
        let channels: Self = [.keyspaceChannels, .eventChannels]
        return isDisjoint(with: channels) ? [] : subtracting(channels)
    }
}
