import EmberCluster
import WireCodec

extension Draw {
    mutating func formationStep() -> FormationStep {
        switch int(0...4) {
        case 0: .promise(attempt())
        case 1: .decide(attempt())
        case 2: .layOut(list(0...2) { draw in draw.list(0...2) { $0.node() } })
        case 3: .enroll(newcomer())
        default: .finish(node())
        }
    }

    mutating func formation() -> Formation {
        var formation = Formation()
        formation.promise = attempt()
        formation.decision = optional { $0.attempt() }
        formation.isLaidOut = bool()
        formation.newcomers = OrderedTable(list(0...2) { $0.newcomer() })
        return formation
    }

    mutating func formationStatus() -> FormationStatus {
        let stages = FormationStatus.Stage.allCases
        var status = FormationStatus(stages[int(0...stages.count - 1)])
        status.digest = generator.next()
        status.founderCount = int(0...128)
        status.replicasPerShard = int(0...3)
        status.isFounder = bool()
        status.isClosedByFile = bool()
        status.hasLeader = bool()
        if status.digest % 2 == 1 { status.keyspace = .databases }
        if status.digest % 3 == 1 { status.durability = .async }
        status.promise = optional { $0.attempt() }
        return status
    }

    mutating func enrollment() -> Enrollment? {
        guard bool() else { return nil }
        return bool() ? Enrollment.granted : Enrollment.refused(.noLeader)
    }

    private mutating func attempt() -> FoundingAttempt {
        FoundingAttempt(round: counter(), cluster: clusterID())
    }

    private mutating func newcomer() -> Newcomer {
        Newcomer(
            id: node(), address: address(), replicasPerShard: int(0...3),
            predecessors: list(0...2) { $0.node() })
    }
}
