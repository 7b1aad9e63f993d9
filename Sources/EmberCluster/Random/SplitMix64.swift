/// A small deterministic generator (Steele, Lea, Flood: "Fast splittable pseudorandom number
/// generators", OOPSLA 2014). A seed gives the same sequence on every machine, so that simulations
/// can be replayed. Do not use it for secrets.
public struct SplitMix64: RandomNumberGenerator, Hashable, Sendable {
    private var state: UInt64

    /// Creates a generator. Any seed works, including 0.
    public init(seed: UInt64) { state = seed }

    /// The next 64 bits. The sequence repeats after 2^64 of them.
    public mutating func next() -> UInt64 {
        state &+= 0x9E37_79B9_7F4A_7C15
        var mixed = state
        mixed = (mixed ^ mixed >> 30) &* 0xBF58_476D_1CE4_E5B9
        mixed = (mixed ^ mixed >> 27) &* 0x94D0_49BB_1331_11EB
        return mixed ^ mixed >> 31
    }
}
