import DataPath
import EmberCluster
import LuaSandbox

/// Runs the source of a library in a Lua state of its own, to find its functions.
///
/// It is an actor, so clients that send slow libraries occupy one thread at most.
actor LibraryCompiler {
    /// Aborts a library's Lua code if loading it exceeds the time limit, which is the same as in
    /// Redis.
    private final class Timeout: ScriptSupervisor {
        private let control: any ControlPlane
        private let deadline: Instant

        init(by control: any ControlPlane) {
            self.control = control
            deadline = control.now().advanced(by: .milliseconds(500))
        }

        func poll() -> ScriptVerdict {
            control.now() < deadline ? .proceed : .fail("ERR FUNCTION LOAD timeout")
        }

        /// Drops the message, because the I/O threads log it when they load the library.
        func log(_ level: ScriptLogLevel, _ message: UnsafeRawBufferPointer) {}
    }

    /// The memory limit for loading a library, in bytes. Each I/O thread that calls the library
    /// holds its own copy of that memory.
    private static let memoryLimit = 64 << 20

    /// Reads the library's name from the first line of its source.
    static func name(of source: [UInt8]) throws(ClusterError) -> String {
        guard source.count <= FunctionLibrary.codeByteLimit else { throw .libraryTooLarge }
        return try withSource(source) { bytes throws(ScriptError) in
            try LibraryHeader(of: bytes).name
        }
    }

    /// Runs the library's source, and returns the library with the functions that it registers.
    ///
    /// - Parameter control: Provides the clock, and knows whether this node may run Lua.
    func compile(
        _ source: [UInt8], by control: any ControlPlane
    ) throws(ClusterError) -> FunctionLibrary {
        guard control.published.serving.scripts.isEnabled else {
            throw .unsupported(String(ScriptRegistry.disabledError.trimmingPrefix("ERR ")))
        }
        let lua = LuaState(memoryLimit: Self.memoryLimit)
        let library = try Self.withSource(source) { bytes throws(ScriptError) in
            try lua.loadLibrary(bytes, supervisor: Timeout(by: control))
        }
        let functions = library.functions.map {
            FunctionLibrary.Function(name: $0.name, description: $0.description, flags: $0.flags)
        }
        return FunctionLibrary(name: library.name, code: source, functions: functions)
    }

    private static func withSource<Value>(
        _ source: [UInt8], _ body: (UnsafeRawBufferPointer) throws(ScriptError) -> Value
    ) throws(ClusterError) -> Value {
        do throws(ScriptError) {
            return try source.withUnsafeBufferPointer { bytes throws(ScriptError) in
                try body(UnsafeRawBufferPointer(bytes))
            }
        } catch {
            throw .invalidLibrary(String(error.text.trimmingPrefix("ERR ")))
        }
    }
}
