package import EmberCluster

extension LibraryDocument {
    package init(_ library: FunctionLibrary) {
        let functions = library.functions.map {
            FunctionDocument(name: $0.name, description: $0.description, flags: $0.flags.names)
        }
        self.init(
            name: library.name, functions: functions, byte_count: library.code.count,
            revision: library.revision)
    }
}
