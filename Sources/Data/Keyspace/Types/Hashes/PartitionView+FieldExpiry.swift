// The commands of Redis 7.4 and 8.0 that set and read the expiry times of fields. Their effects
// have absolute times, and a time that has passed becomes `HDEL`.

import RDBFormat
import RESPCodec

extension PartitionView {
    /// Most of these commands answer with one such number for each field.
    private enum FieldStatus: Int {
        case missing = -2
        case persistent = -1
        case refused = 0
        case changed = 1
        case deleted = 2
    }

    /// `HTTL`, `HPTTL`, `HEXPIRETIME` and `HPEXPIRETIME`.
    mutating func httl(
        _ call: KeyspaceCall, unit: TimeUnit, isAbsolute: Bool, into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .hash, into: &reply),
            let request = reply.parse(try FieldRequest(call, .plain))
        else { return }
        reply.array(request.count)
        forEachField(of: lookup.entry, call, at: request.names) { field in
            guard let when = field?.expiry else {
                reply.integer((field == nil ? FieldStatus.missing : .persistent).rawValue)
                return
            }
            // Redis rounds these up, unlike the times of keys.
            let milliseconds = isAbsolute ? when : when &- call.time
            reply.integer(unit == .seconds ? (milliseconds &+ 999) / 1_000 : milliseconds)
        }
    }

    /// `HEXPIRE`, `HPEXPIRE`, `HEXPIREAT` and `HPEXPIREAT`.
    mutating func hexpire(
        _ call: KeyspaceCall, unit: TimeUnit, isAbsolute: Bool, into reply: inout ReplyWriter
    ) {
        changeExpiries(call, .expire(unit, isAbsolute: isAbsolute), into: &reply)
    }

    mutating func hpersist(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        changeExpiries(call, .plain, otherwise: .remove, into: &reply)
    }

    mutating func hgetex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        changeExpiries(call, .get, answersValues: true, into: &reply)
    }

    mutating func hgetdel(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        changeExpiries(call, .plain, otherwise: .set(.min), answersValues: true, into: &reply)
    }

    /// Answers the status of each field, or its former value.
    ///
    /// - Parameter otherwise: The change if the request names none.
    private mutating func changeExpiries(
        _ call: KeyspaceCall, _ syntax: FieldRequest.Syntax,
        otherwise: FieldRequest.ExpiryChange = .keep, answersValues: Bool = false,
        into reply: inout ReplyWriter
    ) {
        guard let lookup = find(call, 1, as: .hash, into: &reply),
            let request = reply.parse(try FieldRequest(call, syntax))
        else { return }
        var hash = lookup.entry.map { removeExpired(request.names, of: $0, call) }
        let change = request.expiry ?? otherwise
        if answersValues, change.deletes(at: call.time) {
            guard admitsRemoval(request, of: hash, call, into: &reply) else { return }
        }
        var changed: [Int] = []
        reply.array(request.count)
        for position in request.names {
            guard let field = namedField(of: hash, call, at: position) else {
                if answersValues {
                    reply.null()
                } else {
                    reply.integer(FieldStatus.missing.rawValue)
                }
                continue
            }
            if answersValues { reply.bulk(field.value) }
            let status = changeExpiry(
                ofField: call.arguments[position], of: &hash!, from: field.expiry, change,
                if: request.condition, now: call.time)
            if status == .changed || status == .deleted { changed.append(position) }
            if !answersValues { reply.integer(status.rawValue) }
        }
        guard let hash, !changed.isEmpty else { return }
        let event: StaticString =
            change.deletes(at: call.time) ? "hdel" : change == .remove ? "hpersist" : "hexpire"
        didChangeFields(of: hash, by: event)
        propagate(change, ofFields: changed, call)
    }

    /// Whether the reply can take the values of the fields.
    private func admitsRemoval(
        _ request: FieldRequest, of hash: Entry?, _ call: KeyspaceCall,
        into reply: inout ReplyWriter
    ) -> Bool {
        let sizes = request.names.map { namedField(of: hash, call, at: $0)?.value.count ?? 0 }
        return reply.admitsRemoval(ofStrings: sizes)
    }

    private mutating func changeExpiry(
        ofField name: UnsafeRawBufferPointer, of hash: inout Entry, from current: Int64?,
        _ change: FieldRequest.ExpiryChange, if condition: FieldRequest.Condition?, now: Int64
    ) -> FieldStatus {
        switch change {
        case .keep: return .refused
        case .remove:
            guard current != nil else { return .persistent }
            setExpiry(ofField: name, of: &hash, to: nil)
        case .set(let when):
            guard condition?.allows(when, current: current) ?? true else { return .refused }
            guard when > now else {
                removeField(name, of: &hash)
                return .deleted
            }
            setExpiry(ofField: name, of: &hash, to: when)
        }
        return .changed
    }

    private func propagate(
        _ change: FieldRequest.ExpiryChange, ofFields positions: [Int], _ call: KeyspaceCall
    ) {
        let frame = call.arguments
        guard !change.deletes(at: call.time) else {
            return propagate("HDEL", frame[1]) { for name in positions { $0.add(frame[name]) } }
        }
        propagate(change == .remove ? "HPERSIST" : "HPEXPIREAT", frame[1]) {
            if case .set(let when) = change { $0.add(when) }
            $0.add("FIELDS")
            $0.add(positions.count)
            for name in positions { $0.add(frame[name]) }
        }
    }

    // MARK: HSETEX

    mutating func hsetex(_ call: KeyspaceCall, into reply: inout ReplyWriter) {
        guard let request = reply.parse(try FieldRequest(call, .set)),
            let found = findHash(call, writing: request.names, into: &reply)
        else { return }
        guard request.keyMustExist != (found == nil) else { return reply.integer(0) }
        if let mustExist = request.fieldsMustExist {
            for position in request.names
            where (namedField(of: found, call, at: position) != nil) != mustExist {
                return reply.integer(0)
            }
        }
        reply.integer(1)
        let change = request.expiry ?? .remove
        guard change.deletes(at: call.time) else {
            return setFields(request, of: found, change, call)
        }
        // Redis sets the fields and then removes them. These are the events of both steps.
        let key = call.arguments[1]
        if found == nil { notify(.newKey, "new", key) }
        notify(.hash, "hset", key)
        guard var hash = found else {
            notify(.hash, "hdel", key)
            return notify(.generic, "del", key)
        }
        let removed = request.names.filter { removeField(call.arguments[$0], of: &hash) }
        guard !removed.isEmpty else { return notify(.hash, "hdel", key) }
        didChangeFields(of: hash, by: "hdel")
        propagate(change, ofFields: removed, call)
    }

    private mutating func setFields(
        _ request: FieldRequest, of found: Entry?, _ change: FieldRequest.ExpiryChange,
        _ call: KeyspaceCall
    ) {
        let frame = call.arguments
        var hash = found
        for position in request.names {
            var field = Element(frame[position], value: frame[position + 1])
            if change == .keep { field.expiry = namedField(of: hash, call, at: position)?.expiry }
            if case .set(let when) = change { field.expiry = when }
            if hash == nil {
                hash = createHash(call, for: field)
                prepare(&hash!, forFields: request.count)
            }
            setField(field, of: &hash!)
        }
        didChange(hash!)
        notify(.hash, "hset", frame[1])
        if case .set = change { notify(.hash, "hexpire", frame[1]) }
        propagate("HSETEX", frame[1]) {
            if change == .keep { $0.add("KEEPTTL") }
            if case .set(let when) = change {
                $0.add("PXAT")
                $0.add(when)
            }
            $0.add("FIELDS")
            $0.add(request.count)
            for position in request.names {
                $0.add(frame[position])
                $0.add(frame[position + 1])
            }
        }
    }

    // MARK: Expired fields

    /// Looks up the hash of a write, and removes those of the named fields that have expired.
    ///
    /// - Returns: Nil after an error; otherwise the hash, or nil if the key is missing.
    @inline(__always)
    mutating func findHash(
        _ call: KeyspaceCall, writing names: StrideTo<Int>, into reply: inout ReplyWriter
    ) -> Entry?? {
        guard let lookup = find(call, 1, as: .hash, into: &reply) else { return nil }
        return .some(lookup.entry.map { removeExpired(names, of: $0, call) })
    }

    /// Removes those of the named fields that have expired. The hash has a live field, so it stays.
    /// Every write to an existing hash begins with this step.
    @inline(__always)
    mutating func removeExpired(
        _ names: StrideTo<Int>, of entry: Entry, _ call: KeyspaceCall
    ) -> Entry {
        var hash = entry
        // A stride is counted one by one.
        if call.arguments.count > PackedHash.searchLimit {
            prepare(&hash, forFields: names.count { _ in true })
        }
        let view = HashView(hash, now: call.time)
        guard view.mayHaveExpiries else { return hash }
        var expired: [UInt8] = []
        for position in names where view.hasExpiredField(call.arguments[position]) {
            Pack.append(call.arguments[position], to: &expired)
        }
        removeExpiredFields(expired, of: &hash)
        return hash
    }

    /// - Parameter names: A ``Pack``.
    /// - Returns: The number of removed fields.
    @discardableResult
    mutating func removeExpiredFields(_ names: [UInt8], of hash: inout Entry) -> Int {
        guard !names.isEmpty else { return 0 }
        willChange(hash)
        var removed = 0
        names.withUnsafeBytes { names in
            var pack = Pack(names)
            while !pack.isAtEnd { removed += removeField(pack.next(), of: &hash) ? 1 : 0 }
        }
        countExpiredFields(removed)
        didChange(hash)
        notify(.hash, "hexpired", hash.key)
        propagate("HDEL", hash.key, names: names)
        return removed
    }
}

extension FieldRequest.ExpiryChange {
    /// Whether the new time has come already.
    fileprivate func deletes(at now: Int64) -> Bool {
        guard case .set(let when) = self else { return false }
        return when <= now
    }
}
