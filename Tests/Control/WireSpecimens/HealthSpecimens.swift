import EmberCluster

extension Draw {
    mutating func impairment() -> Impairment {
        let causes = Impairment.Cause.allCases
        var impairment = Impairment(
            of: node(), causes[int(0...causes.count - 1)], noticedAt: time())
        impairment.isWidespread = bool()
        impairment.measured = int(0...10_000)
        impairment.peers = list(0...HealthReport.linkLimit) { $0.node() }
        return impairment
    }

    mutating func clockSkew() -> ClockSkew {
        ClockSkew(of: node(), milliseconds: Int64(int(-9_000...9_000)))
    }

    mutating func cutLink() -> CutLink { CutLink(node(), node()) }

    mutating func clientProblem() -> ClientProblem {
        ClientProblem(of: node(), ClientProblem.Symptoms(rawValue: UInt8(int(1...3))))
    }

    mutating func healthReport() -> HealthReport {
        var report = HealthReport()
        report.diskFullShare = int(0...100)
        report.fsyncAge = int(0...10_000)
        report.slowWriteShare = int(0...100)
        report.starvedShare = int(0...100)
        report.stalledShare = int(0...100)
        report.hasPrimaryLostKeys = report.stalledShare > 90
        report.primarySince = counter()
        report.links = list(0...HealthReport.linkLimit) {
            HealthReport.Link(to: $0.node(), loss: $0.int(0...100))
        }
        report.cutPeers = list(0...2) { $0.node() }
        report.neededLease = int(0...120_000)
        report.isStalling = bool()
        report.clientSymptoms = report.isStalling ? [] : .all
        return report
    }
}
