package import EmberCluster

/// A function that a library has registered. Only the state that loaded it can run it.
package struct LuaFunction: Sendable {
    package let name: String
    package let description: String?
    package let flags: ScriptFlags
    let reference: Int32
}

/// A library as one ``LuaState`` has loaded it.
package struct LuaLibrary: Sendable {
    package let name: String
    /// In the order of their registration. There is at least one.
    package let functions: [LuaFunction]
}
