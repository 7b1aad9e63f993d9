import Synchronization

/// All that the I/O threads of a node share about scripts (see "Scripts" in DataPath/DESIGN.md).
/// Any thread may use it.
package final class ScriptRegistry: Sendable {
    package let cache = ScriptCache()
    package let slow = SlowScripts()

    private let enabled = Atomic<Bool>(true)
    private let busyMilliseconds = Atomic<Int>(0)
    private let limitMilliseconds = Atomic<Int>(0)
    private let memoryBytes = Atomic<Int>(0)
    private let scriptBytes = Atomic<Int>(0)
    private let functionBytes = Atomic<Int>(0)

    package init() { settings = ScriptSettings() }

    /// Whether this node runs Lua scripts and functions.
    package var isEnabled: Bool { enabled.load(ordering: .relaxed) }

    /// The script settings. New time limits apply to running scripts at once, but a new memory
    /// limit only to new Lua states.
    package var settings: ScriptSettings {
        get {
            var settings = ScriptSettings()
            settings.isEnabled = isEnabled
            settings.busyMilliseconds = busyMilliseconds.load(ordering: .relaxed)
            settings.limitMilliseconds = limitMilliseconds.load(ordering: .relaxed)
            settings.memoryLimit = memoryBytes.load(ordering: .relaxed)
            return settings
        }
        set {
            enabled.store(newValue.isEnabled, ordering: .relaxed)
            busyMilliseconds.store(newValue.busyMilliseconds, ordering: .relaxed)
            limitMilliseconds.store(newValue.limitMilliseconds, ordering: .relaxed)
            memoryBytes.store(newValue.memoryLimit, ordering: .relaxed)
        }
    }

    /// Memory of the Lua states of all threads, in bytes.
    package var luaMemory: (scripts: Int, functions: Int) {
        (scriptBytes.load(ordering: .relaxed), functionBytes.load(ordering: .relaxed))
    }

    func addLuaMemory(_ byteCount: Int, isOfFunctions: Bool) {
        if isOfFunctions {
            functionBytes.wrappingAdd(byteCount, ordering: .relaxed)
        } else {
            scriptBytes.wrappingAdd(byteCount, ordering: .relaxed)
        }
    }

    /// The error for a client whose node has scripts turned off.
    package static let disabledError = "ERR scripts are disabled on this node (--scripts no)"
}

/// The settings of a node for scripts and functions.
package struct ScriptSettings: Hashable, Sendable {
    /// False: the node compiles and runs no Lua.
    package var isEnabled = true
    /// How long a script runs before other clients get `-BUSY` and can kill it; 0 for never. Lower:
    /// clients get errors during scripts that would have ended. Higher: they wait longer.
    package var busyMilliseconds = 5_000
    /// How long a script runs before it is stopped and undone. Lower: long jobs cannot be scripts.
    /// Higher: a script that never ends keeps the node from its clients for longer.
    package var limitMilliseconds = 30_000
    /// The memory limit of one Lua state, in bytes. Lower: scripts cannot read large values.
    /// Higher: one script can take more memory, on each I/O thread.
    package var memoryLimit = 1 << 30

    /// The range of ``limitMilliseconds``. Its end is an hour.
    package static let limitRange = 10...3_600_000

    package init() {}
}
