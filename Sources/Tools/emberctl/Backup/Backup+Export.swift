import APIDocuments
import ArgumentParser
import EmberCluster
import KeyArchive
import RDBFormat

extension Backup {
    struct Export: ParsableCommand {
        /// It is no part of the RDB files: a restore would load the libraries with the keys, also
        /// when it is asked not to.
        static let functionsName = "functions.dump"

        static let configuration = CommandConfiguration(
            commandName: "export",
            abstract: "(beta) Converts a backup to RDB files. Works without a running cluster.",
            discussion: """
                The files are not encrypted, and redis-server can load them. The command warns if \
                Valkey or an older Redis cannot. With a backup ID, it reads the archive directly, \
                using the same AWS_ variables and credential files as a node.
                """)

        @Argument(
            help: "The ID of an archived backup, or a backup directory.", completion: .directory)
        var backup: String

        @Argument(
            help: "The output directory. It is created if missing, and must not contain a backup.",
            completion: .directory)
        var directory: String

        @OptionGroup var archive: LocationArguments
        @OptionGroup var options: GlobalOptions

        func run() throws {
            let source =
                Backup.isID(backup)
                ? try PartsBackup.find(backup, in: archive.location())
                : try archive.keys.backup(in: backup)
            let store = try archive.keys.location(of: directory).store
            var needs = LoadRequirements()
            let manifest = try BackupWriter.write(to: directory) {
                try write(source, to: store, noting: &needs)
            }
            var summary = BackupSummary(manifest, in: directory)
            summary.warnings = needs.warnings.isEmpty ? nil : needs.warnings
            try summary.show(as: options.output, "Exported")
        }

        private func write(
            _ source: any SavedBackup, to store: any ObjectStore,
            noting needs: inout LoadRequirements
        ) throws -> BackupManifest {
            var manifest = source.manifest
            let state = try manifest.snapshot.saved(wasClosed: false).decoded()
            manifest.files = try copyFiles(of: source, to: store, noting: &needs)
            manifest.byte_count = manifest.files.reduce(0) { $0 + $1.byte_count }
            let libraries = state.functions.libraries.map(\.code)
            let text = try manifest.encoded()
            try blocking {
                if !libraries.isEmpty {
                    try await store.create(Self.functionsName, FunctionPayload.dump(libraries))
                }
                try await store.create(BackupManifest.fileName, text)
            }
            return manifest
        }

        private func copyFiles(
            of source: any SavedBackup, to store: any ObjectStore,
            noting needs: inout LoadRequirements
        ) throws -> [BackupManifest.File] {
            var files: [BackupManifest.File] = []
            var upload: (any ObjectUpload)?
            var pending: [UInt8] = []
            var end: [UInt8] = []
            try source.verify(as: "exporting") { key in
                needs.add(key)
            } copy: { file, piece in
                if files.last?.name != file.name {
                    files.append(file)
                    files[files.count - 1].byte_count = 0
                    upload = try blocking { try await store.beginUpload(file.name) }
                }
                pending += piece
                end = (end + piece.suffix(8)).suffix(8)
                files[files.count - 1].byte_count += piece.count
                files[files.count - 1].crc64 = UInt64(littleEndianBytes: end).hexadecimal
                guard piece.isEmpty || pending.count >= ObjectSizes().partByteCount else { return }
                try blocking { [upload, part = exchange(&pending, with: [])] in
                    try await upload?.append(part)
                    if piece.isEmpty { try await upload?.finish() }
                }
            }
            return files
        }
    }
}
