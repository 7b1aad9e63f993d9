import RESPCodec

/// Gathers the arguments of an effect, whose number is not known beforehand.
struct CommandWriter: ~Copyable {
    /// An effect that is split has at most so many arguments, well below the limit of a request.
    static let argumentLimit = 3 << 18

    private var arguments = ReplyWriter(capacity: 128)
    /// The number of arguments so far.
    private(set) var count = 0

    var byteCount: Int { arguments.count }

    mutating func add(_ bytes: UnsafeRawBufferPointer) {
        arguments.bulk(bytes)
        count &+= 1
    }

    mutating func add(_ word: StaticString) {
        arguments.bulk(word)
        count &+= 1
    }

    mutating func add(_ number: some BinaryInteger) {
        withDecimalText(Int64(number)) { add($0) }
    }

    /// The text reads back as the same number.
    mutating func add(score: Double) {
        arguments.double(score)
        count &+= 1
    }

    /// Writes the command with the arguments so far, and forgets them.
    mutating func finish(
        _ name: StaticString, _ key: UnsafeRawBufferPointer, into commands: inout ReplyWriter
    ) {
        commands.array(count + 2)
        commands.bulk(name)
        commands.bulk(key)
        if arguments.count >= EffectBlock.byteCountMin, commands.count < arguments.count / 64 {
            // The few bytes go in front of the many, so that a large value is not in memory twice.
            let end = arguments.count
            arguments.raw(commands.bytes)
            arguments.bringForward(from: end, to: 0)
            swap(&arguments, &commands)
        } else {
            commands.raw(arguments.bytes)
        }
        arguments.removeAll()
        count = 0
    }
}
