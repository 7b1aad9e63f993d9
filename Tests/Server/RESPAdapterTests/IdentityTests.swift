import ClusterEngine
import ClusterService
import EmberCluster
import Testing

/// Swift takes the Kelvin sign for a `K`. Names and rules are bytes.
@Suite struct IdentityTests {
    private let equivalent = "\u{212A}im"

    @Test func `an equivalent name is not that of a user or a library`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("Kim", "+ping role=admin")
            let kim = try await cluster.client(of: "Kim")
            let table = cluster.nodes[0].control.published.access.table
            #expect(table.login(certificateName: "Kim") != nil)
            #expect(table.login(certificateName: equivalent) == nil)
            try await admin.expect(
                "AUTH", equivalent, SecuredCluster.password, begins: "-WRONGPASS")
            try await admin.expect("ACL", "SETUSER", equivalent, "off", begins: "-ERR")
            try await admin.expect("ACL", "DELUSER", equivalent, is: ":0\r\n")
            #expect(try await admin.ask("CLIENT", "KILL", "USER", equivalent) != ":1\r\n")
            try await kim.expect("PING", is: "+PONG\r\n")

            let code = "#!lua name=Kim\nredis.register_function('f', function() return 1 end)"
            try await admin.expect("FUNCTION", "LOAD", code, shows: "Kim")
            try await admin.expect("FUNCTION", "DELETE", equivalent, shows: "not found")
            try await admin.expect("ACL", "DELUSER", equivalent, "Kim", is: ":1\r\n")
        }
    }

    @Test func `a change to equivalent rules takes effect`() async throws {
        try await SecuredCluster.run { cluster, admin in
            try await admin.setUser("u", "~Kim +exists")
            let user = try await cluster.client(of: "u")
            try await user.expect("EXISTS", "Kim", is: ":0\r\n")
            try await admin.expect(
                "ACL", "SETUSER", "u", "resetkeys", "~\(equivalent)", is: "+OK\r\n")
            try await user.expect("EXISTS", "Kim", begins: "-NOPERM")
            try await user.expect("EXISTS", equivalent, is: ":0\r\n")
        }
    }
}
