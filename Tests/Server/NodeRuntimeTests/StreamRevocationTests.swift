import BusSecurity
import Testing

@testable import NodeRuntime

/// Data streams follow the protection of the bus after they have left the control thread.
@Suite struct StreamRevocationTests {
    private let old = "first+secret+first+secret+first"
    private let new = "second+secret+second+secret+2nd"

    @Test func `a stream is revoked only when its secret is removed`() throws {
        let busGuard = BusGuard(BusProtection(ring: try KeyRing(secretFile: old)))
        var input = busGuard.makeIncomingStream().input
        #expect(input.revocation == nil)
        var output = DataOutput(busGuard.makeStreamSealer())
        let preface = try output.begin(input.greeting ?? [])
        _ = try input.receive(preface)
        busGuard.replaceRing(try KeyRing(secretFile: "\(new)\n\(old)"))
        #expect(input.revocation == nil)
        busGuard.replaceRing(try KeyRing(secretFile: new))
        let reason = "this connection uses a secret that is no longer in --cluster-secret-file"
        #expect(input.revocation == reason)
    }

    @Test func `an unencrypted stream is revoked when the bus requires encryption`() throws {
        let ring = try KeyRing(secretFile: old)
        let busGuard = BusGuard(BusProtection(ring: ring, phase: .accepting))
        var input = busGuard.makeIncomingStream().input
        _ = try input.receive(Array("plain text".utf8))
        #expect(input.revocation == nil)
        busGuard.requireSeals()
        let reason = "this connection is not encrypted, and the cluster bus now requires encryption"
        #expect(input.revocation == reason)
    }
}
