extension Array {
    /// Deals the elements out to `count` parts in turn, and returns one part. The first is 1.
    func part(_ number: Int, of count: Int) -> [Element] {
        indices.filter { $0 % count == number - 1 }.map { self[$0] }
    }
}
