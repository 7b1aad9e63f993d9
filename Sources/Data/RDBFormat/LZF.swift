/// Reads what Redis compresses by the LZF format (Marc Lehmann's liblzf): a control byte, then
///
///     000LLLLL                  L + 1 literal bytes follow
///     LLLOOOOO OOOOOOOO         L + 2 bytes again, from O + 1 bytes back (L 1 to 6)
///     111OOOOO LLLLLLLL O…      the same for L + 9 bytes
///
/// This store never compresses: payloads are read soon after they are written.
enum LZF {
    /// Three input bytes produce at most 264 output bytes.
    static let ratioLimit = 88

    static func decompress(
        _ input: UnsafeRawBufferPointer, byteCount: Int
    ) throws(ValuePayloadError) -> [UInt8] {
        guard byteCount <= input.count * ratioLimit else { throw .badFormat }
        var output: [UInt8] = []
        output.reserveCapacity(byteCount)
        var position = 0
        while position < input.count {
            let control = Int(input[position])
            position += 1
            if control < 32 {
                let end = position + control + 1
                guard end <= input.count else { throw .badFormat }
                output += input[position..<end]
                position = end
            } else {
                try repeatBytes(control, input, &position, &output)
            }
            guard output.count <= byteCount else { throw .badFormat }
        }
        guard output.count == byteCount else { throw .badFormat }
        return output
    }

    private static func repeatBytes(
        _ control: Int, _ input: UnsafeRawBufferPointer, _ position: inout Int,
        _ output: inout [UInt8]
    ) throws(ValuePayloadError) {
        var count = control >> 5
        if count == 7 {
            guard position < input.count else { throw .badFormat }
            count += Int(input[position])
            position += 1
        }
        guard position < input.count else { throw .badFormat }
        let distance = ((control & 0x1F) << 8) + Int(input[position]) + 1
        position += 1
        guard distance <= output.count else { throw .badFormat }
        // The source may overlap the bytes that this loop writes.
        let start = output.count - distance
        for offset in 0..<count + 2 { output.append(output[start + offset]) }
    }
}
