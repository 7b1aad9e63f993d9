import EmberCluster
import Keyspace

/// The database that a transaction or a script writes to. It may write to only one, because its
/// record in the replication stream names a single database (see "Databases" in
/// Keyspace/DESIGN.md). Reads and `FLUSHALL` may concern the others.
struct WrittenDatabase {
    private var database: Database?

    /// Notes a command that is about to be executed.
    ///
    /// - Parameter selected: Nil in the keyspace `slots`.
    /// - Returns: The error if the command writes to a second database. The caller undoes the unit.
    mutating func refusal(of id: CommandID, in selected: Database?) -> String? {
        guard let selected, selected != database, id.isKeyspaceWrite,
            id.isKeyed || CommandTable.standard[id].fullName != "flushall"
        else { return nil }
        guard let database else {
            database = selected
            return nil
        }
        return "ERR a transaction or script can write to only one database, and this one writes "
            + "to \(database) and \(selected); nothing was changed"
    }
}
