// Faults of single objects in the location (see "The archive checks itself" in
// KeyArchive/DESIGN.md).

import EmberCluster
import KeyArchive

/// A kind of damage to an object. Schedules use the raw values.
package enum ObjectFault: String, Hashable, Sendable, CaseIterable {
    case lose, truncate
    /// One bit is flipped, which no listing shows.
    case corrupt
}

extension World {
    /// Damages an object that the last manifest needs. Each kind of object is equally likely.
    ///
    /// - Parameters:
    ///   - number: Chooses the object, and the position in it.
    ///   - duration: The object is put back after so many nanoseconds; 0 for never.
    func damageObject(_ fault: ObjectFault, _ number: Int, for duration: Int64) {
        guard let bucket = storage.archive?.bucket,
            let listed = checker(ArchiveChecker.self)?.listedObjects(in: self)
        else { return }
        var random = SplitMix64(seed: UInt64(number))
        let kinds = ListedObjects.Kind.allCases
            .map { kind in listed.all.filter { $0.kind == kind } }
            .filter { !$0.isEmpty }
        guard !kinds.isEmpty else { return }
        let candidates = random.pick(kinds)
        let object = random.pick(candidates)
        guard damage(object, by: fault, at: random.below(1 << 30)), duration > 0 else { return }
        spawn { [self] in
            await sleep(duration)
            guard let bytes = bucket.originals.removeValue(forKey: object.name) else { return }
            log.add(.fault, node: 0, at: time, 0) { "bucket: put back \(object.name)" }
            bucket.objects[object.name] = bytes
        }
    }

    /// - Parameter position: Any number that is not negative.
    /// - Returns: False if the object is gone, or was damaged before.
    func damage(_ object: ListedObjects.Object, by fault: ObjectFault, at position: Int = 0) -> Bool
    {
        guard let run = storage.archive, let bytes = run.bucket.objects[object.name],
            !run.damagedObjects.contains(where: { $0.name == object.name })
        else { return false }
        log.add(.fault, node: 0, at: time, 0) { "bucket: \(fault) \(object.name)" }
        counters.damagedObjects += 1
        run.damagedObjects.append(object)
        run.bucket.originals[object.name] = bytes
        let offset = position / 8 % bytes.count
        switch fault {
        case .lose: run.bucket.objects[object.name] = nil
        case .truncate: run.bucket.objects[object.name] = Array(bytes.prefix(offset))
        case .corrupt: run.bucket.objects[object.name]?[offset] ^= 1 << UInt8(position % 8)
        }
        return true
    }
}
