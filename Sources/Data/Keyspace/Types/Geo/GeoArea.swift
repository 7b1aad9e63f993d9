import CNumbers

/// The size of a circle or a box, in the unit of a request.
struct GeoShape {
    var isBox: Bool
    /// Of a circle, both are its radius.
    var halfWidth: Double
    var halfHeight: Double
    var metresPerUnit: Double
}

/// The part of the earth that a search covers.
struct GeoArea {
    /// Half the equator in the Mercator projection, in metres.
    private static let mercatorLimit = 20_037_726.37
    /// The order of Redis, which decides the order of a reply without `ASC` or `DESC`.
    private static let directions: [(east: Int, north: Int)] = [
        (0, 0), (0, 1), (0, -1), (1, 0), (-1, 0), (1, 1), (-1, 1), (1, -1), (-1, -1),
    ]

    let centre: GeoPoint
    let shape: GeoShape
    private let centreCosine: Double
    /// No point of the area differs from the centre by more degrees. Most candidates fail this
    /// test, which needs no sines.
    private let latitudeReach: Double
    private var longitudeReach = 180.0

    init(centre: GeoPoint, shape: GeoShape) {
        self.centre = centre
        self.shape = shape
        centreCosine = centre.latitudeCosine
        // The margin is far above any rounding, so only the exact test decides at the edge.
        func angle(_ length: Double) -> Double {
            (length * shape.metresPerUnit * 1.001 + 1) / GeoPoint.earthRadius
        }
        let unit = GeoPoint.radiansPerDegree
        latitudeReach = angle(shape.halfHeight) / unit
        // A degree of longitude is shortest at the edge that is nearest to a pole.
        let edge = abs(centre.latitude) + latitudeReach
        guard edge < 89, angle(shape.halfWidth) < 1 else { return }
        let sine = ember_sin(angle(shape.halfWidth) / 2) / ember_cos(edge * unit)
        if sine < 1 { longitudeReach = 2 * ember_asin(sine) / unit }
    }

    /// Metres from the centre; nil for a point outside.
    func distance(to point: GeoPoint) -> Double? {
        let across = abs(point.longitude - centre.longitude)
        guard abs(point.latitude - centre.latitude) <= latitudeReach,
            min(across, 360 - across) <= longitudeReach
        else { return nil }
        let reach = shape.halfWidth * shape.metresPerUnit
        guard shape.isBox else {
            let distance = centre.distance(to: point, cosine: centreCosine)
            return distance <= reach ? distance : nil
        }
        let level = GeoPoint(longitude: centre.longitude, latitude: point.latitude)
        guard point.northSouthDistance(to: centre) <= shape.halfHeight * shape.metresPerUnit,
            point.distance(to: level) <= reach
        else { return nil }
        return centre.distance(to: point, cosine: centreCosine)
    }

    /// Up to nine cells that cover the area: that of the centre, and its neighbours.
    var cells: [GeoCell] {
        let (low, high) = corners
        var level = estimatedLevel
        var middle = GeoCell(around: centre, level: level)
        let isTooFine =
            middle.neighbour(east: 0, north: 1).northEast.latitude < high.latitude
            || middle.neighbour(east: 0, north: -1).southWest.latitude > low.latitude
            || middle.neighbour(east: 1, north: 0).northEast.longitude < high.longitude
            || middle.neighbour(east: -1, north: 0).southWest.longitude > low.longitude
        if isTooFine, level > 1 {
            level -= 1
            middle = GeoCell(around: centre, level: level)
        }
        var cells: [GeoCell] = []
        cells.reserveCapacity(Self.directions.count)
        for (east, north) in Self.directions {
            let isOutside =
                north < 0 && middle.southWest.latitude < low.latitude
                || north > 0 && middle.northEast.latitude > high.latitude
                || east < 0 && middle.southWest.longitude < low.longitude
                || east > 0 && middle.northEast.longitude > high.longitude
            let cell = middle.neighbour(east: east, north: north)
            if level == 1 || !isOutside, !cells.contains(cell) { cells.append(cell) }
        }
        return cells
    }

    /// The bounding box. It is widest on the side of the nearer pole.
    private var corners: (southWest: GeoPoint, northEast: GeoPoint) {
        let radius = GeoPoint.earthRadius
        let unit = GeoPoint.radiansPerDegree
        let height = shape.metresPerUnit * shape.halfHeight / radius / unit
        let edge = centre.latitude < 0 ? centre.latitude - height : centre.latitude + height
        let width = shape.metresPerUnit * shape.halfWidth / radius / ember_cos(edge * unit) / unit
        return (
            GeoPoint(longitude: centre.longitude - width, latitude: centre.latitude - height),
            GeoPoint(longitude: centre.longitude + width, latitude: centre.latitude + height)
        )
    }

    /// A level whose cells are somewhat larger than the distance to the farthest point.
    private var estimatedLevel: Int {
        let width = shape.halfWidth
        let height = shape.halfHeight
        let radius = shape.isBox ? (width * width + height * height).squareRoot() : width
        var reach = radius * shape.metresPerUnit
        var level = -1
        // Cells are narrower near the poles.
        if abs(centre.latitude) > 66 { level -= abs(centre.latitude) > 80 ? 2 : 1 }
        while reach < Self.mercatorLimit, level < GeoCell.finestLevel {
            reach *= 2
            level += 1
        }
        return max(level, 1)
    }
}
