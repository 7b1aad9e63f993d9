import APIDocuments

/// The part of a cluster that a file can declare.
struct ClusterContents {
    /// In the form of the file. Users have no passwords here, because no reply shows them.
    var root = FileValue.object([:])
    /// The `If-Match` for each resource, by its path.
    var tags: [FileValue.Path: String] = [:]
    var users: [String: UserDocument] = [:]
    var libraries: [String: LibraryDocument] = [:]
    var tokens: [TokenDocument] = []
    /// Nil if the users were not read.
    var caller: IdentityDocument?

    mutating func add(_ user: UserDocument) {
        users[user.name] = user
        tags[["users", user.name]] = "\"\(user.revision)\""
        root[["users", user.name]] = .object([
            "role": .text(user.role), "is_enabled": .flag(user.is_enabled),
            "needs_password": .flag(user.needs_password),
            "rules": .list(user.rules.map(FileValue.text)),
        ])
    }

    mutating func add(_ library: LibraryDocument) {
        libraries[library.name] = library
        tags[["functions", library.name]] = "\"\(library.revision)\""
        root[["functions", library.name, "code"]] = .text(library.code ?? "")
    }

    mutating func add(_ schedule: BackupScheduleDocument) {
        root[["backup_schedules", schedule.name]] = .object([
            "cron": .text(schedule.cron), "keep_count": .number(Int64(schedule.keep_count)),
            "keep_ms": .number(schedule.keep_ms),
        ])
    }

    /// The text of `emberctl export`.
    var yaml: String {
        var comments: [FileValue.Path: String] = [:]
        for user in users.values where user.password_count > 0 {
            comments[["users", user.name]] = """
                This user has \(Format.count(user.password_count, "password")). Passwords are \
                not exported; to set one, add passwords: [{env: VARIABLE}]
                """
        }
        return YAMLWriter.lines(of: root, as: .root, comments: comments).map { $0 + "\n" }.joined()
    }
}

extension APIClient {
    /// Reads only the sections that are wanted, because most of them need an admin.
    func contents(of isWanted: (_ section: String) -> Bool) throws -> ClusterContents {
        // A node that lags would show drift that is gone, or hide some.
        let latest = ["consistency": "linearizable"]
        var contents = ClusterContents()
        for (section, path) in [("settings", ConfigCommand.path), ("spec", SpecCommand.path)]
        where isWanted(section) {
            guard let reply = try find(path, query: latest) else { continue }
            contents.root[[section]] = try reply.decode(FileValue.self)
            contents.root[[section, "object"]] = nil
            contents.tags[[section]] = reply.headers["etag"]
        }
        if isWanted("users") {
            for user in try list("/v1/users", \UserListDocument.users, query: latest) {
                contents.add(user)
            }
            contents.tokens = try list("/v1/tokens", \TokenListDocument.tokens)
            contents.caller = try get("/v1/whoami", as: IdentityDocument.self)
        }
        if isWanted("functions") {
            for library in try list(
                "/v1/function_libraries", \LibraryListDocument.libraries, query: latest)
            {
                let reply = try find(FunctionCommand.path(of: library.name), query: latest)
                if let reply { contents.add(try reply.decode(LibraryDocument.self)) }
            }
        }
        // A cluster has too few schedules for a second page.
        if isWanted("backup_schedules"), let reply = try find(ScheduleCommand.path, query: latest) {
            for schedule in try reply.decode(BackupScheduleListDocument.self).backup_schedules {
                contents.add(schedule)
            }
        }
        return contents
    }

    /// Nil if the resource does not exist.
    private func find(_ path: String, query: [String: String]) throws -> APIResponse? {
        do {
            return try send(APIRequest("GET", path, query: query))
        } catch let error as CommandError where error.code == .notFound {
            return nil
        }
    }
}
