/// Somebody between the nodes, for fuzzing: everything that is sent passes by, and what is returned
/// arrives in its place.
package protocol Attacker: AnyObject {
    /// - Parameter frame: One whole frame of a connection.
    func frames(replacing frame: [UInt8]) -> [[UInt8]]
    func datagrams(replacing datagram: [UInt8]) -> [[UInt8]]
}
