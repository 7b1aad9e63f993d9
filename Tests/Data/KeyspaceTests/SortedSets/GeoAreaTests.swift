import EmberCluster
import Testing

@testable import Keyspace

@Suite struct GeoAreaTests {
    @Test(arguments: [false, true])
    func `the quick test rejects no point at the edge of an area`(isBox: Bool) {
        var random = SplitMix64(seed: 1)
        func point() -> GeoPoint {
            GeoPoint(
                longitude: .random(in: GeoPoint.longitudes, using: &random),
                latitude: .random(in: GeoPoint.latitudes, using: &random))
        }
        for round in 0..<5_000 {
            let centre = point()
            var edge = point()
            let share = 1 / Double(1 << (round % 20))
            edge.latitude = centre.latitude + (edge.latitude - centre.latitude) * share
            edge.longitude = centre.longitude + edge.longitude * share
            if abs(edge.longitude) > 180 { edge.longitude -= edge.longitude > 0 ? 360 : -360 }
            let distance = centre.distance(to: edge)
            let level = GeoPoint(longitude: centre.longitude, latitude: edge.latitude)
            let shape = GeoShape(
                isBox: isBox, halfWidth: isBox ? edge.distance(to: level) : distance,
                halfHeight: isBox ? edge.northSouthDistance(to: centre) : distance, metresPerUnit: 1
            )
            #expect(GeoArea(centre: centre, shape: shape).distance(to: edge) == distance)
        }
    }
}
