import APIDocuments
import HostSystem
import JSONCoding
import Testing

/// The types of the documents, by the names of their schemas.
private let documents: [String: any (Codable & Hashable & Sendable).Type] = [
    "Cluster": ClusterDocument.self, "Topology": TopologyDocument.self,
    "NodeList": NodeListDocument.self, "Node": NodeDocument.self,
    "ShardList": ShardListDocument.self, "Shard": ShardDocument.self,
    "ShardReplication": ShardReplicationDocument.self,
    "ShardComparison": ShardComparisonDocument.self,
    "SlotList": SlotListDocument.self, "Slot": SlotDocument.self,
    "KeyList": KeyListDocument.self, "HotKeys": HotKeysDocument.self,
    "Clients": ClientsDocument.self, "ClosedClients": ClosedClientsDocument.self,
    "CloseClientsRequest": CloseClientsRequestDocument.self,
    "SlowCommands": SlowCommandsDocument.self,
    "SlotKeyList": SlotKeyListDocument.self, "KeySlot": KeySlotDocument.self,
    "AssignedSlots": AssignedSlotsDocument.self, "Raft": RaftDocument.self,
    "Leader": LeaderDocument.self, "Snapshot": SnapshotDocument.self,
    "GossipMemberList": GossipMemberListDocument.self, "OperationList": OperationListDocument.self,
    "Operation": OperationDocument.self, "DryRun": DryRunDocument.self,
    "HealthReport": HealthReportDocument.self, "Version": VersionDocument.self,
    "Event": EventDocument.self, "Problem": ProblemDocument.self,
    "FindingList": FindingListDocument.self, "Index": IndexDocument.self,
    "NodeAdditionRequest": NodeAdditionRequestDocument.self,
    "BootstrapRequest": BootstrapRequestDocument.self,
    "SlotAssignments": SlotAssignmentsDocument.self, "VotingRequest": VotingRequestDocument.self,
    "LeaderTransferRequest": LeaderTransferRequestDocument.self,
    "FeatureLevel": FeatureLevelDocument.self,
    "FeatureLevelRequest": FeatureLevelRequestDocument.self,
    "ClusterConfig": ClusterConfigDocument.self, "Pause": PauseDocument.self,
    "PauseRequest": PauseRequestDocument.self, "Role": RoleDocument.self,
    "NodeChange": NodeChangeDocument.self,
    "FailoverPreview": FailoverPreviewDocument.self,
    "ClusterConfigChange": ClusterConfigChangeDocument.self,
    "ReplicationRequest": ReplicationRequestDocument.self,
    "DrainRequest": DrainRequestDocument.self,
    "QuorumRecoveryRequest": QuorumRecoveryRequestDocument.self,
    "PauseList": PauseListDocument.self, "MigrationRequest": MigrationRequestDocument.self,
    "RaftMember": RaftMemberDocument.self, "MigrationOptions": MigrationOptionsDocument.self,
    "MigrationSlotList": MigrationSlotListDocument.self,
    "RebalanceRequest": RebalanceRequestDocument.self,
    "RaftMemberList": RaftMemberListDocument.self, "ImportRequest": ImportRequestDocument.self,
    "ImportSentinel": ImportSentinelDocument.self, "ExportRequest": ExportRequestDocument.self,
    "CutoverRequest": CutoverRequestDocument.self,
    "AuditRecordList": AuditRecordListDocument.self, "LogLineList": LogLineListDocument.self,
    "UserRestoreRequest": UserRestoreRequestDocument.self,
    "Function": FunctionDocument.self, "Library": LibraryDocument.self,
    "LibraryList": LibraryListDocument.self, "LibraryRequest": LibraryRequestDocument.self,
    "FunctionRestoreRequest": FunctionRestoreRequestDocument.self,
    "User": UserDocument.self, "UserList": UserListDocument.self,
    "UserRequest": UserRequestDocument.self, "Password": PasswordDocument.self,
    "PasswordList": PasswordListDocument.self, "PasswordRequest": PasswordRequestDocument.self,
    "Token": TokenDocument.self, "TokenList": TokenListDocument.self,
    "TokenRequest": TokenRequestDocument.self,
    "ChangeResult": ChangeResultDocument.self, "Identity": IdentityDocument.self,
    "SetAsideList": SetAsideListDocument.self,
    "Latency": LatencyDocument.self,
    "NodeStatisticsList": NodeStatisticsListDocument.self, "SlotWeights": SlotWeightsDocument.self,
    "SlotStatisticsList": SlotStatisticsListDocument.self,
    "DatabaseList": DatabaseListDocument.self,
    "FailoverRequest": FailoverRequestDocument.self,
    "KeyOperationRequest": KeyOperationRequestDocument.self,
    "OperationChange": OperationChangeDocument.self,
    "KeyOperationResult": KeyOperationResultDocument.self,
    "MaintenanceWindow": MaintenanceWindowDocument.self,
    "MaintenanceWindowList": MaintenanceWindowListDocument.self,
    "MaintenanceWindowRequest": MaintenanceWindowRequestDocument.self,
    "Archive": ArchiveDocument.self, "Backup": BackupDocument.self,
    "BackupList": BackupListDocument.self, "BackupRequest": BackupRequestDocument.self,
    "BackupSchedule": BackupScheduleDocument.self,
    "BackupScheduleList": BackupScheduleListDocument.self,
    "BackupScheduleRequest": BackupScheduleRequestDocument.self,
    "RestorePoint": RestorePointDocument.self, "RestorePointList": RestorePointListDocument.self,
    "RestorePointRequest": RestorePointRequestDocument.self,
    "ShardRecoveryRequest": ShardRecoveryRequestDocument.self,
    "RestoreRequest": RestoreRequestDocument.self,
    "VerificationRequest": VerificationRequestDocument.self,
    "Spec": SpecDocument.self, "SpecPlan": SpecPlanDocument.self,
    "SpecChange": SpecChangeDocument.self,
]

@Suite(.serialized) struct DocumentTests {
    /// The documents that may stand where the contract has `schema`.
    private func types(of schema: JSONValue) throws -> [any (Codable & Hashable & Sendable).Type] {
        let choices = try Contract.load().resolved(schema)["oneOf"]?.array
        if let choices { return try choices.flatMap(types) }
        guard let name = schema["$ref"]?.string?.split(separator: "/").last else { return [] }
        return [try #require(documents[String(name)], "\(name) has no type")]
    }

    /// Reads the text and writes it again.
    private func rewritten<T: Codable & Hashable & Sendable>(
        _ type: T.Type, _ text: [UInt8]
    ) throws -> JSONValue {
        let document = try JSONReader.read(type, from: text)
        let written = try JSONWriter.write(document).array
        #expect(try JSONReader.read(type, from: written) == document)
        return try JSONValue(parsing: written)
    }

    @Test func `a client reads every reply as its document, which is written like the reply`()
        async throws
    {
        let contract = try Contract.load()
        for exchange in Exchanges.all {
            let operation = try #require(contract.operation(exchange.operation))
            var reply = Reply()
            try await RunningAPI.run { api in
                exchange.setUp(api.cluster)
                reply = try await api.send(exchange.request)
            }
            let content = contract.response(operation, status: reply.status)?["content"]
            guard let schema = content?[reply.contentType]?["schema"], !reply.body.isEmpty else {
                continue
            }
            let types = try types(of: schema)
            let texts = types.compactMap { try? rewritten($0, reply.body) }
            let value = types.isEmpty ? nil : try JSONValue(parsing: reply.body)
            #expect(
                texts == [value].compactMap(\.self),
                "\(exchange.operation) \(reply.status)")
        }
    }

    @Test func `the server reads every request as the document that a client writes`() throws {
        let contract = try Contract.load()
        for exchange in Exchanges.all {
            let content = contract.operation(exchange.operation)?
                .definition["requestBody"]?["content"]?["application/json"]
            guard let body = exchange.request.body, let schema = content?["schema"] else {
                continue
            }
            let type = try #require(try types(of: schema).first)
            _ = try rewritten(type, Array(body.utf8))
        }
    }
}
