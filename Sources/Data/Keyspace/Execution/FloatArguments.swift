import CNumbers
import RESPCodec

/// Reads a floating-point argument.
func doubleArgument(_ text: UnsafeRawBufferPointer) throws(ArgumentError) -> Double {
    guard let value = parseDouble(text) else {
        throw ArgumentError("ERR value is not a valid float")
    }
    return value
}

/// The result of ``addFloats(_:_:)``. The errors stand in the order in which they are found.
enum FloatSum: Equatable {
    case invalidIncrement
    case invalidCurrent
    /// The sum is NaN or infinite.
    case notFinite
    case text([UInt8])
}

/// Adds two numbers as `INCRBYFLOAT` does: as `long double`, rounded to 17 decimal places. That
/// type differs between processors, so an effect must carry the sum.
///
/// - Parameter current: Nil counts as 0.
func addFloats(_ current: UnsafeRawBufferPointer?, _ increment: UnsafeRawBufferPointer) -> FloatSum
{
    let zero: StaticString = "0"
    let current = current ?? UnsafeRawBufferPointer(start: zero.utf8Start, count: 1)
    return withUnsafeTemporaryAllocation(byteCount: Int(EMBER_FIXED_BYTES), alignment: 1) { sum in
        let count = ember_add_floats(
            current.baseAddress, current.count, increment.baseAddress, increment.count,
            sum.baseAddress)
        switch count {
        case Int(EMBER_INVALID_RIGHT): return .invalidIncrement
        case Int(EMBER_INVALID_LEFT): return .invalidCurrent
        case Int(EMBER_SUM_NOT_FINITE): return .notFinite
        default: return .text(Array(sum[..<count]))
        }
    }
}
