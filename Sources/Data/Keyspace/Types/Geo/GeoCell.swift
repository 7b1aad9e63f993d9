// A geospatial index is a sorted set whose scores are geohashes: 26 bits of the longitude and of
// the latitude, interleaved. The members of one cell of the grid are then one range of scores.
//
// Constants and the order of operations are those of Redis, so that scores and digits are the same.

import CNumbers

/// A place on earth, in degrees.
struct GeoPoint {
    static let longitudes = -180.0...180.0
    /// The square of the Web Mercator projection (EPSG:3857) ends here.
    static let latitudes = -85.05112878...85.05112878
    /// In metres.
    static let earthRadius = 6_372_797.560856
    static let radiansPerDegree = Double.pi / 180

    var longitude: Double
    var latitude: Double

    var score: Double { Double(GeoCell(around: self).hash) }

    /// The standard geohash. Its grid reaches the poles, and its eleventh digit is always 0 here.
    var text: [UInt8] {
        let digits: StaticString = "0123456789bcdefghjkmnpqrstuvwxyz"
        let hash = GeoCell(around: self, latitudes: -90...90).hash
        return (1...10).map { digits.utf8Start[Int(hash >> (52 - 5 * $0) & 31)] }
            + [UInt8(ascii: "0")]
    }

    /// In metres along a meridian.
    func northSouthDistance(to other: GeoPoint) -> Double {
        Self.earthRadius
            * abs(other.latitude * Self.radiansPerDegree - latitude * Self.radiansPerDegree)
    }

    /// In metres along a great circle, by the haversine formula.
    func distance(to other: GeoPoint) -> Double { distance(to: other, cosine: latitudeCosine) }

    var latitudeCosine: Double { ember_cos(latitude * Self.radiansPerDegree) }

    /// The same, for a caller that has kept the ``latitudeCosine`` of this point.
    func distance(to other: GeoPoint, cosine: Double) -> Double {
        let unit = Self.radiansPerDegree
        let across = ember_sin((other.longitude * unit - longitude * unit) / 2)
        guard across != 0 else { return northSouthDistance(to: other) }
        let along = ember_sin((other.latitude * unit - latitude * unit) / 2)
        let narrowing = cosine * other.latitudeCosine
        let haversine = along * along + narrowing * across * across
        return 2 * Self.earthRadius * ember_asin(min(haversine, 1).squareRoot())
    }
}

extension GeoPoint {
    /// The centre of the cell that a score names. `ZADD` can store any score, and each is a point.
    init(score: Double) {
        let cell = GeoCell(hash: Self.hash(of: score))
        let low = cell.southWest
        let high = cell.northEast
        func middle(_ low: Double, _ high: Double, in range: ClosedRange<Double>) -> Double {
            min(max((low + high) / 2, range.lowerBound), range.upperBound)
        }
        longitude = middle(low.longitude, high.longitude, in: Self.longitudes)
        latitude = middle(low.latitude, high.latitude, in: Self.latitudes)
    }

    /// Converts as x86-64 does, also where the score is out of range.
    private static func hash(of score: Double) -> UInt64 {
        let whole = score.rounded(.towardZero)
        return whole < 0
            ? UInt64(bitPattern: Int64(exactly: whole) ?? .min) : UInt64(exactly: whole) ?? 0
    }
}

/// A cell of the grid that has 2^level columns and as many rows.
struct GeoCell: Equatable {
    static let finestLevel = 26

    private var column: UInt32
    private var row: UInt32
    private var level = finestLevel

    init(
        around point: GeoPoint, level: Int = finestLevel,
        latitudes: ClosedRange<Double> = GeoPoint.latitudes
    ) {
        func index(_ value: Double, in range: ClosedRange<Double>) -> UInt32 {
            let fraction = (value - range.lowerBound) / (range.upperBound - range.lowerBound)
            return UInt32(fraction * Double(1 << level))
        }
        column = index(point.longitude, in: GeoPoint.longitudes)
        row = index(point.latitude, in: latitudes)
        self.level = level
    }

    fileprivate init(hash: UInt64) {
        column = Self.evenBits(of: hash >> 1)
        row = Self.evenBits(of: hash)
    }

    fileprivate var hash: UInt64 { Self.spread(column) << 1 | Self.spread(row) }

    /// The scores of all points in the cell.
    var scores: Range<Double> {
        let shift = 2 * (Self.finestLevel - level)
        return Double(hash << shift)..<Double((hash + 1) << shift)
    }

    var southWest: GeoPoint { corner(column: column, row: row) }
    var northEast: GeoPoint { corner(column: column &+ 1, row: row &+ 1) }

    /// The grid wraps around in both directions.
    func neighbour(east: Int, north: Int) -> GeoCell {
        let mask = 1 << level - 1
        var cell = self
        if east != 0 { cell.column = UInt32((Int(column) + east) & mask) }
        if north != 0 { cell.row = UInt32((Int(row) + north) & mask) }
        return cell
    }

    private func corner(column: UInt32, row: UInt32) -> GeoPoint {
        func degrees(_ index: UInt32, in range: ClosedRange<Double>) -> Double {
            let fraction = Double(index) / Double(1 << level)
            return range.lowerBound + fraction * (range.upperBound - range.lowerBound)
        }
        return GeoPoint(
            longitude: degrees(column, in: GeoPoint.longitudes),
            latitude: degrees(row, in: GeoPoint.latitudes))
    }

    /// Alternating runs of ones and zeros: 0x5555… for a width of 1, 0x3333… for 2, and so on.
    private static func runs(of width: UInt64) -> UInt64 { .max / (1 << width + 1) }

    /// Moves bit n to bit 2n.
    private static func spread(_ index: UInt32) -> UInt64 {
        (0...4).reduce(UInt64(index)) { bits, step in
            let width: UInt64 = 16 >> step
            return (bits | bits << width) & runs(of: width)
        }
    }

    /// Moves bit 2n to bit n.
    private static func evenBits(of hash: UInt64) -> UInt32 {
        let bits = (0...4).reduce(hash) { bits, step in
            let width: UInt64 = 1 << step
            let kept = bits & runs(of: width)
            return kept | kept >> width
        }
        return UInt32(truncatingIfNeeded: bits)
    }
}
