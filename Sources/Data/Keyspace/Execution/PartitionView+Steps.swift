import RESPCodec

extension StorePartition {
    /// Ends a command that stores its result, such as `ZUNIONSTORE`. It replaces the key at a
    /// position and answers with the count, unless memory or disk have no room for the value.
    ///
    /// - Parameters:
    ///   - value: With nil, the key is removed, and that is propagated.
    ///   - event: The class and the name of the notification for a new value.
    /// - Returns: The new entry, for which the caller must propagate an effect.
    mutating func storeResult(
        _ value: StoredValue?, count: Int, _ call: KeyspaceCall, at position: Int,
        event: (NotificationClasses, StaticString), into reply: inout ReplyWriter
    ) -> Entry? {
        let old = find(call, position).entry
        guard let value else {
            if let old { delete(old) }
            reply.integer(0)
            return nil
        }
        let overhead = value.copyOverhead(under: call.arguments[position])
        guard admitGrowth(value.byteCount, copyOverhead: overhead, call, into: &reply) else {
            return nil
        }
        reply.integer(count)
        defer { notify(event.0, event.1, call.arguments[position]) }
        return put(value, of: call.arguments[position], in: call.slot)
    }
}
