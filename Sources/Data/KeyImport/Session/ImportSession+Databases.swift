// An import into the keyspace `databases` (DESIGN D29). Each key goes into the database that it has
// at the source.
//
// Commands only name keys. So `MOVE`, `COPY`, and a transaction or script that writes to two
// databases need no rule: they name keys of both. `FLUSHDB`, `FLUSHALL` and `SWAPDB` name none.
// After them, all keys of their databases are read again:
//
// 1) Those that this cluster has. A scan follows the earlier writes on the same connection.
// 2) After `SWAPDB`, also those that the source has.
// 3) Those whose values are on their way. They may be older than the command.
//
// No database is flushed here. A flush that is in doubt could not be repeated after later writes.

import EmberCluster

struct DatabaseState {
    /// Of this cluster; nil in the keyspace `slots`.
    var count: Int?
    /// When the import learned that a database was emptied or swapped.
    var replacedAt: [Database: Instant] = [:]
    /// They name keys of this cluster that must be read from the source again.
    var targetScans = KeyScans()
    /// The next step of a scan waits for a tick.
    var isScanRefused = false
}

extension ImportSession {
    /// The databases of the source that are taken; nil in the keyspace `slots`.
    var importedDatabaseCount: Int? {
        databases.count.map { topology?.isCluster == true ? 1 : $0 }
    }

    /// The database of all keys of a Redis Cluster.
    var firstDatabase: Database? { databases.count == nil ? nil : .zero }

    /// An import that merges cannot distinguish its own keys in this cluster from others.
    func recheck(_ replaced: [Database], areEmpty: Bool, at source: Int) {
        if merges, !replaced.isEmpty {
            return end(.anew("a database on the source was flushed or swapped"))
        }
        largeKeys.forgetCopies(in: replaced)
        for database in replaced {
            databases.targetScans.add(database)
            if !areEmpty { sources[source].values.list(database) }
            databases.replacedAt[database] = time.instant
        }
    }

    /// Whether the database was emptied or swapped at that time or later. If so, a value that was
    /// requested at that time may be outdated.
    func isReplaced(_ database: Database?, since time: Instant) -> Bool {
        database.flatMap { databases.replacedAt[$0] }.map { $0 >= time } ?? false
    }

    func scanTarget() {
        guard databases.targetScans.backlog > 0, !databases.isScanRefused, !isFull,
            sources.allSatisfy({ $0.values.backlog < KeyScans.backlogLimit }),
            let target = target(of: Database.zero.slot), let step = databases.targetScans.nextStep()
        else { return }
        targets[target].writer.scan(step)
    }

    /// - Parameter reply: Of the primary, to a step of the scan; nil if none comes.
    func take(scanned reply: Reply?) {
        guard let reply, let names = databases.targetScans.take(reply) else {
            databases.targetScans.restart()
            databases.isScanRefused = true
            return
        }
        for name in names { reread(name) }
    }
}
