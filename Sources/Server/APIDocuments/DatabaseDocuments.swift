package import EmberCluster

extension DatabaseDocument {
    package init(_ statistics: SlotStatistics) {
        let load = statistics.load
        self.init(
            database: statistics.slot.index, key_count: load.keyCount,
            expiring_key_count: load.expiringKeyCount, memory_bytes: load.memoryBytes,
            received_bytes: load.receivedBytes, sent_bytes: load.sentBytes,
            bytes_per_second: load.bytesPerSecond)
    }
}
