import RESPCodec

/// Writes `name:value` lines into one block of bytes. `INFO` has over a hundred lines, and a string
/// for each would cost more than the rest of the request.
struct InfoText {
    private(set) var bytes: [UInt8] = []

    /// Begins a section, such as `# Server`.
    mutating func section(_ name: StaticString) {
        if !bytes.isEmpty { endLine() }
        append("# ")
        append(name)
        endLine()
    }

    /// Adds a line `name:value`.
    mutating func field(_ name: StaticString, _ value: some FixedWidthInteger) {
        begin(name)
        append(value)
        endLine()
    }

    mutating func field(_ name: StaticString, _ value: StaticString) {
        begin(name)
        append(value)
        endLine()
    }

    mutating func field(_ name: StaticString, text value: String) {
        begin(name)
        bytes.append(contentsOf: value.utf8)
        endLine()
    }

    /// Writes one of several fields with the same name, such as `slave0`.
    mutating func field(_ name: StaticString, number: Int, text value: String) {
        append(name)
        append(number)
        bytes.append(UInt8(ascii: ":"))
        bytes.append(contentsOf: value.utf8)
        endLine()
    }

    /// Writes a field whose name is made at run time, such as `cmdstat_get`.
    mutating func field(_ prefix: StaticString, _ name: String, text value: String) {
        append(prefix)
        bytes.append(contentsOf: "\(name):\(value)".utf8)
        endLine()
    }

    /// Appends lines that were rendered earlier.
    mutating func lines(_ text: [UInt8]) { bytes.append(contentsOf: text) }

    /// Writes a duration in seconds with six decimals.
    mutating func field(_ name: StaticString, microseconds: Int) {
        begin(name)
        append(microseconds / 1_000_000)
        append(".")
        append(microseconds % 1_000_000, digits: 6)
        endLine()
    }

    /// Writes a number of bytes in the short form of Redis, such as `2.79M`.
    mutating func field(_ name: StaticString, humanBytes count: Int) {
        begin(name)
        defer { endLine() }
        guard count >= 1_024 else {
            append(count)
            return append("B")
        }
        var unit = 0
        var hundredths = count * 100
        while hundredths >= 102_400, unit < 4 {
            hundredths /= 1_024
            unit += 1
        }
        append(hundredths / 100)
        append(".")
        append(hundredths % 100, digits: 2)
        bytes.append([0x42, 0x4B, 0x4D, 0x47, 0x54][unit])
    }

    init() { bytes.reserveCapacity(8_192) }

    private mutating func begin(_ name: StaticString) {
        append(name)
        bytes.append(UInt8(ascii: ":"))
    }

    private mutating func endLine() {
        bytes.append(0x0D)
        bytes.append(0x0A)
    }

    private mutating func append(_ text: StaticString) {
        bytes.append(
            contentsOf: UnsafeBufferPointer(start: text.utf8Start, count: text.utf8CodeUnitCount))
    }

    private mutating func append(_ value: some FixedWidthInteger, digits: Int = 1) {
        if value < 0 { bytes.append(UInt8(ascii: "-")) }
        withUnsafeTemporaryAllocation(byteCount: 32, alignment: 1) { text in
            let count = writeDigits(UInt64(value.magnitude), to: text.baseAddress!)
            for _ in count..<max(count, digits) { bytes.append(UInt8(ascii: "0")) }
            bytes.append(contentsOf: UnsafeRawBufferPointer(rebasing: text[..<count]))
        }
    }
}

/// A number that is not negative, rounded to so many decimals.
func decimalText(_ value: Double, decimals: Int = 2) -> String {
    let scale = (0..<decimals).reduce(UInt64(1)) { scale, _ in scale * 10 }
    let scaled = value > 0 ? UInt64(min(value * Double(scale) + 0.5, 1e19)) : 0
    return "\(scaled / scale).\(String(scale + scaled % scale).dropFirst())"
}
