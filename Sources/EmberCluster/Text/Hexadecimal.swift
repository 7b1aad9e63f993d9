/// The digits of hexadecimal text. Everything that writes or reads such text goes through here.
package enum Hexadecimal {
    /// The lower-case ASCII digit of a number from 0 to 15.
    @inlinable package static func digit(_ nibble: UInt8) -> UInt8 {
        nibble < 10 ? 0x30 + nibble : 0x57 + nibble
    }

    /// The number that an ASCII digit of either case stands for; nil for any other byte.
    @inlinable package static func value(_ digit: UInt8) -> UInt8? {
        switch digit {
        case 0x30...0x39: digit - 0x30
        case 0x41...0x46: digit - 0x37
        case 0x61...0x66: digit - 0x57
        default: nil
        }
    }

    /// It is not generic, because other modules would run the loop unspecialized.
    fileprivate static func text(of number: UInt64, digitCount count: Int) -> String {
        String(unsafeUninitializedCapacity: count) { buffer in
            for position in 0..<count {
                let nibble = number >> (4 * (count - position - 1)) & 0xF
                buffer[position] = digit(UInt8(truncatingIfNeeded: nibble))
            }
            return count
        }
    }
}

extension FixedWidthInteger where Self: UnsignedInteger {
    /// All digits in lower case, leading zeros included: eight for a `UInt32`. The type has at
    /// most 64 bits.
    package var hexadecimal: String {
        Hexadecimal.text(of: UInt64(self), digitCount: Self.bitWidth / 4)
    }

    /// Reads as many digits as ``hexadecimal`` writes, of either case; nil for anything else.
    package init?(hexadecimal text: some StringProtocol) {
        guard text.utf8.count == Self.bitWidth / 4 else { return nil }
        var number: Self = 0
        for byte in text.utf8 {
            guard let digit = Hexadecimal.value(byte) else { return nil }
            number = number << 4 | Self(truncatingIfNeeded: digit)
        }
        self = number
    }
}
