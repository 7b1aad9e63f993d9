// A script asks any node for a maintenance, and kills the nodes that it is granted (see
// "Maintenances" in ClusterEngine/DESIGN.md).

import ClusterEngine
import ClusterService
import EmberCluster

/// The nodes that a script wants to stop, named by one of them. Schedules use the raw values.
package enum ScriptScope: String, Hashable, Sendable, CaseIterable {
    case node, host, zone
    /// The node, and the one with the next number.
    case pair
}

/// The way in which the maintenance of a script ends. Schedules use the raw values.
package enum ScriptEnding: String, Hashable, Sendable, CaseIterable {
    /// The script ends it when it has started the nodes again. They need not be in sync yet.
    case delete
    /// The script ends it at once after the kill, before gossip knows of that.
    case early
    /// It ends by itself after the restart.
    case restart
    /// The script renews it no more after the kill.
    case expire
    /// The script kills nothing, and ends it after the fault's duration, granted or not.
    case cancel
    /// The script kills nothing, and never renews it.
    case abandon
}

/// Confined to the thread that runs the world.
final class MaintenanceScript: @unchecked Sendable {
    /// In nanoseconds, as all times here.
    private static let pollInterval: Int64 = 20_000_000
    private static let attemptLimit = 20

    private unowned let world: World
    private let request: MaintenanceRequest
    private let ending: ScriptEnding
    /// For how long the nodes stay down.
    private let absence: Int64
    private var random: SplitMix64
    private var renewedAt: Int64 = 0

    init(
        _ scope: MaintenanceRequest.Scope, _ ending: ScriptEnding, absence: Int64, number: Int,
        in world: World
    ) {
        var random = world.streams.stream("script \(number)")
        var request = MaintenanceRequest(scope)
        request.owner = "script \(number)"
        request.timeToLive = .milliseconds([.expire, .abandon].contains(ending) ? 1_500 : 6_000)
        request.endsOnRestart = ending == .restart || random.chance(300)
        if !world.autopilotRun.hasOnlyMaintenances, random.chance(250) {
            request.tolerance = random.pick([.refusedWrites, .outage])
        }
        self.world = world
        self.request = request
        self.ending = ending
        self.absence = absence
        self.random = random
    }

    private var isStopped: Bool { world.autopilotRun.areScriptsStopped || world.isOver }

    func run() async {
        guard let id = await submit(), ending != .abandon else { return }
        if ending == .cancel {
            await renew(id, for: absence)
            return await end(id)
        }
        await renew(id) { $0 == .waiting }
        if random.chance(300) { await world.sleep(random.exponential(mean: 100_000_000)) }
        guard kill(id) else { return }
        switch ending {
        case .early: await end(id)
        case .delete:
            await renew(id, for: absence + random.exponential(mean: 200_000_000))
            await end(id)
        case .restart: await renew(id) { _ in true }
        case .expire, .cancel, .abandon: break
        }
    }

    // MARK: Requests

    /// Any member that knows a leader.
    private func drawContact() -> ClusterService? {
        let contacts = world.members.filter {
            !$0.isPaused && $0.process?.engine.knownLeader != nil
        }
        return contacts.isEmpty ? nil : world.api(of: random.pick(contacts))?.service
    }

    /// Repeats the request until it has an answer. Nil if it is refused.
    private func submit() async -> JobID? {
        for _ in 0..<Self.attemptLimit where !isStopped {
            do {
                renewedAt = world.time
                let change = try await drawContact()?.submit(
                    .maintenance(request), createdBy: world.operatorName, waiting: .zero)
                if let job = try await change?.commit() { return job.id }
            } catch ClusterError.blocked(let blockers) {
                world.checker(MaintenanceChecker.self)?.refused(request, blockers, in: world)
                return nil
            } catch {
                world.log.add(.client, node: 0, at: world.time, 0) { "\(request.owner): \(error)" }
            }
            await world.sleep(5 * Self.pollInterval)
        }
        return nil
    }

    private func renew(_ id: JobID, for duration: Int64) async {
        let end = world.time + duration
        await renew(id) { _ in world.time < end }
    }

    /// Keeps the maintenance from expiring, while it is open and the condition holds.
    private func renew(_ id: JobID, while isNeeded: (Maintenance.State) -> Bool) async {
        while !isStopped {
            let service = drawContact()
            if let known = service?.view.state.maintenance(id) {
                guard known.isOpen, isNeeded(known.state) else { return }
            }
            let begin = world.time
            if begin - renewedAt > request.timeToLive.wholeNanoseconds / 4,
                (try? await service?.renewMaintenance(id.description).commit()) != nil
            {
                renewedAt = begin
            }
            await world.sleep(Self.pollInterval)
        }
    }

    private func end(_ id: JobID) async {
        for _ in 0..<Self.attemptLimit where !isStopped {
            if (try? await drawContact()?.endMaintenance(id.description).commit()) != nil { return }
            await world.sleep(Self.pollInterval)
        }
    }

    // MARK: Nodes

    /// A script that is slow may have lost its grant. A real one leaves a margin for that; this one
    /// reads the latest state.
    ///
    /// - Returns: Whether it still had the grant.
    private func kill(_ id: JobID) -> Bool {
        guard !isStopped, let held = world.reference?.state.maintenance(id), held.state == .granted
        else { return false }
        for node in world.nodes where held.nodes.contains(where: { $0 == node.identity?.node }) {
            world.trace(.fault, node, id.low) { "\(request.owner) kills it under \(id)" }
            world.counters.maintainedNodes += 1
            world.end(node, random.chance(600) ? .killed : .powerLost)
            world.scheduleStart(of: node, after: absence)
        }
        return true
    }
}
