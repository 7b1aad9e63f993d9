// Compares the keys of a primary with those of its replicas, by one digest for each slot.

package import EmberCluster
import Keyspace

extension Replicator {
    /// Starts comparing the checksums of all slots with each replica that has a complete copy.
    package func verify(at now: Instant) {
        verification = Verification(
            of: replicas.filter(\.isComplete).compactMap { $0.replica?.node }, at: now)
        continueVerification(at: now)
    }

    /// Whether the digest of a large slot is being made. Call ``continueDigests(at:)`` soon.
    package var hasPendingDigest: Bool {
        verification?.pending != nil || primary?.hasPendingDigest == true
    }

    /// Hashes the next piece of a large slot.
    package func continueDigests(at now: Instant) {
        guard !store.areKeysBusy else { return }
        primary?.continueDigests(in: store.keyspace)
        continueVerification(at: now)
    }

    /// Compares the digests that replicas have sent, and asks for more. Their answers stay in the
    /// links until the primary has its own digest.
    func continueVerification(at now: Instant) {
        guard !store.areKeysBusy else { return }
        repeat {
            if verification?.isDone == true { verification?.pending = nil }
            if let pending = verification?.pending {
                guard let digest = store.keyspace.advance(pending.digest) else { return }
                verification?.expect(digest, at: now)
            }
            for index in replicas.indices {
                guard let node = replicas[index].replica?.node else { continue }
                for answer in replicas[index].takeDigests() {
                    verification?.receive(answer.digest, of: answer.slot, from: node, at: now)
                }
            }
        } while askForNextDigest(at: now)
    }

    /// Begins the primary's digest of the next slot, and asks the replicas for theirs at the same
    /// offset of the stream.
    ///
    /// - Returns: False if no slot is due.
    private func askForNextDigest(at now: Instant) -> Bool {
        guard let slot = verification?.nextSlot else { return false }
        // Wait for a script that holds the slot's partition before taking the lock of the feeds,
        // because all replies would be stuck behind that lock meanwhile.
        _ = store.keyspace.generation(of: slot)
        withLinks { links in
            let digest = store.keyspace.beginDigest(of: slot)
            verification?.pending = (digest, now)
            for index in links.indices {
                guard let node = links[index].replica?.node, verification?.isOpen(for: node) == true
                else { continue }
                links[index].output.insert(.compare(slot), at: digest.offset)
            }
        }
        return true
    }
}
