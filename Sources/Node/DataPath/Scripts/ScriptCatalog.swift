import EmberCluster
import Keyspace
import LuaSandbox

/// The scripts and functions as one I/O thread has them: found without a lock, and compiled in a
/// Lua state for each user. Scripts and functions have separate states, as in Redis.
final class ScriptCatalog {
    /// A script or a function that a request names.
    enum Target {
        case script(ScriptDigest, ScriptFlags?)
        case function(FunctionIndex.Location)
        /// The error for the client.
        case missing(String)

        var flags: ScriptFlags? {
            switch self {
            case .script(_, let flags): flags
            case .function(let location): location.flags
            case .missing: nil
            }
        }
    }

    private final class Interpreter {
        let state: LuaState
        /// The loaded libraries, by their positions in the table of functions.
        var libraries: [Int: LuaLibrary] = [:]
        /// The memory usage that was last reported to the ``ScriptRegistry``, in bytes.
        private var reportedBytes = 0
        private let registry: ScriptRegistry
        private let isOfFunctions: Bool

        init(_ registry: ScriptRegistry, isOfFunctions: Bool, seed: UInt64) {
            state = LuaState(memoryLimit: registry.settings.memoryLimit, seed: seed)
            self.registry = registry
            self.isOfFunctions = isOfFunctions
        }

        deinit { registry.addLuaMemory(-reportedBytes, isOfFunctions: isOfFunctions) }

        /// Reports the state's memory to the registry. Changes below 16 KiB are deferred, so that
        /// most scripts do not write to memory shared between threads.
        func reportMemory() {
            let change = state.usedMemory - reportedBytes
            guard abs(change) >= 16 << 10 else { return }
            registry.addLuaMemory(change, isOfFunctions: isOfFunctions)
            reportedBytes += change
        }
    }

    /// The Lua states by user. Most requests come from the user of the previous one.
    private struct States {
        private var all: [String: Interpreter] = [:]
        private var recentUser = ""
        private var recent: Interpreter?

        var count: Int { all.count }

        subscript(user: String) -> Interpreter? {
            mutating get {
                if recent == nil || user != recentUser {
                    recentUser = user
                    recent = all[user]
                }
                return recent
            }
            set {
                all[user] = newValue
                recent = nil
            }
        }
    }

    /// The maximum number of Lua states of one thread. Beyond that, all of them are dropped.
    private static let userLimit = 256
    /// A Lua state that exceeds this size after a script is closed, which frees its garbage at
    /// once.
    private static let idleByteLimit = 64 << 20

    private let serving: ServingState
    private let registry: ScriptRegistry
    private var scripts: [ScriptDigest: ScriptCache.Script] = [:]
    /// By a hash of the source.
    private var digests: [Int: ScriptDigest] = [:]
    private var cacheGeneration: UInt64 = 0
    private var functions: FunctionIndex
    private var functionGeneration: UInt64 = 0
    private var scriptStates = States()
    private var functionStates = States()
    /// The state of the present script.
    private var current: Interpreter?
    /// Seeds `math.random` differently in each Lua state.
    private var seeds: SplitMix64

    init(_ serving: ServingState, seed: UInt64) {
        seeds = SplitMix64(seed: seed)
        self.serving = serving
        registry = serving.scripts
        functions = serving.functions
    }

    // MARK: Finding

    /// Finds the script or function that a request names in its first argument, `name`.
    func find(_ name: UnsafeRawBufferPointer, as naming: ScriptNaming) -> Target {
        switch naming {
        case .source:
            followCache()
            return find(source: name)
        case .digest:
            followCache()
            guard let digest = ScriptDigest(digits: name), let script = script(digest) else {
                return .missing("NOSCRIPT No matching script. Please use EVAL.")
            }
            return .script(digest, script.flags)
        case .function:
            followFunctions()
            guard functions.isKnown else { return .missing(FunctionIndex.loadingError) }
            return functions.find(name).map(Target.function) ?? .missing("ERR Function not found")
        }
    }

    /// Clients that use `EVAL` send the same sources again and again. A known one is found by a
    /// hash that costs a fraction of SHA-1, and its shebang is not parsed again.
    private func find(source: UnsafeRawBufferPointer) -> Target {
        var hasher = Hasher()
        hasher.combine(bytes: source)
        let hash = hasher.finalize()
        if let digest = digests[hash], let script = scripts[digest],
            script.source.elementsEqual(source)
        {
            return .script(digest, script.flags)
        }
        let digest = ScriptDigest(of: source)
        // Only for a script that has compiled, so the size of the cache limits these entries too.
        if scripts[digest] != nil { digests[hash] = digest }
        do {
            return .script(digest, try ScriptHeader(of: source).flags)
        } catch {
            return .missing(error.text)
        }
    }

    /// Clears this thread's scripts if any were removed from the node's shared script cache.
    func followCache() {
        let generation = registry.cache.generation
        guard generation != cacheGeneration else { return }
        cacheGeneration = generation
        scripts = [:]
        digests = [:]
        scriptStates = States()
    }

    private func followFunctions() {
        let generation = serving.functionGeneration
        guard generation != functionGeneration else { return }
        functionGeneration = generation
        functions = serving.functions
        functionStates = States()
    }

    private func script(_ digest: ScriptDigest) -> ScriptCache.Script? {
        if let known = scripts[digest] { return known }
        scripts[digest] = registry.cache[digest]
        return scripts[digest]
    }

    // MARK: Running

    /// Compiles the target in the user's state, unless it is there. A new script enters the cache.
    ///
    /// - Parameters:
    ///   - name: As for ``find(_:as:)``.
    ///   - isLoaded: Whether the request is `SCRIPT LOAD`.
    /// - Returns: The error for the client, if the target cannot run.
    func prepare(
        _ target: Target, named name: UnsafeRawBufferPointer, isLoaded: Bool = false,
        for user: String, _ watch: ScriptWatch
    ) -> String? {
        do throws(ScriptError) {
            switch target {
            case .missing(let error): return error
            case .function(let location): try load(library: location.library, for: user, watch)
            case .script(let digest, let flags):
                let state = select(user, isOfFunctions: false).state
                let known = scripts[digest]
                let script = known ?? ScriptCache.Script(source: Array(name), flags: flags)
                try script.source.withUnsafeBufferPointer { source throws(ScriptError) in
                    try state.compile(UnsafeRawBufferPointer(source), as: digest, supervisor: watch)
                }
                guard known == nil || isLoaded else { return nil }
                registry.cache.insert(script, as: digest, isLoaded: isLoaded)
                scripts[digest] = script
            }
            return nil
        } catch {
            return error.text
        }
    }

    /// Runs the target that was prepared last. The outcome is valid until ``finish(for:)``.
    func run(_ target: Target, _ request: ScriptRequest, host: any ScriptHost) -> ScriptOutcome? {
        guard let current else { return nil }
        switch target {
        case .missing: return nil
        case .script(let digest, _): return current.state.run(digest, request, host: host)
        case .function(let location):
            // Match the function by name, because a library may register different functions each
            // time it is loaded, for example by using `math.random`.
            let name = functions.table.libraries[location.library]
                .functions[location.function].name
            let loaded = current.libraries[location.library]?.functions ?? []
            let isInPlace =
                loaded.indices.contains(location.function) && loaded[location.function].name == name
            let function = isInPlace ? loaded[location.function] : loaded.first { $0.name == name }
            return function.map { current.state.run($0, request, host: host) }
        }
    }

    func finish(for user: String) {
        guard let current = current.take() else { return }
        current.reportMemory()
        guard current.state.usedMemory > Self.idleByteLimit else { return }
        if scriptStates[user] === current { scriptStates[user] = nil }
        if functionStates[user] === current { functionStates[user] = nil }
    }

    private func load(library: Int, for user: String, _ watch: ScriptWatch) throws(ScriptError) {
        let interpreter = select(user, isOfFunctions: true)
        guard interpreter.libraries[library] == nil else { return }
        let code = functions.table.libraries[library].code
        interpreter.libraries[library] = try code.withUnsafeBufferPointer {
            code throws(ScriptError) in
            try interpreter.state.loadLibrary(UnsafeRawBufferPointer(code), supervisor: watch)
        }
    }

    private func select(_ user: String, isOfFunctions: Bool) -> Interpreter {
        if let known = isOfFunctions ? functionStates[user] : scriptStates[user] {
            current = known
            return known
        }
        if scriptStates.count + functionStates.count >= Self.userLimit {
            scriptStates = States()
            functionStates = States()
        }
        let new = Interpreter(registry, isOfFunctions: isOfFunctions, seed: seeds.next())
        if isOfFunctions { functionStates[user] = new } else { scriptStates[user] = new }
        current = new
        return new
    }
}
