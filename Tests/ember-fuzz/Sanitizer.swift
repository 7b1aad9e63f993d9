/// How a build under AddressSanitizer differs (`BUILD_VARIANT=sanitized deploy/fuzz`).
///
/// The sanitizer reserves terabytes of address space and keeps freed memory, so limits on memory
/// mean nothing there. The ordinary build checks those limits.
enum Sanitizer {
    #if EMBER_SANITIZED
        static var isEnabled: Bool { true }
    #else
        static var isEnabled: Bool { false }
    #endif

    /// About how many times longer a case takes than in an optimized build.
    static var slowdown: UInt32 { isEnabled ? 30 : 1 }
}
