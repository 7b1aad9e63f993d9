/// The version of ember-cluster. `.github/RELEASING.md` says how to change it.
///
/// The version is independent of the feature level, so a release that only fixes bugs has its own
/// number. It is in this module because both binaries use the module, and little else depends on
/// it, so a new version compiles quickly.
package enum ReleaseVersion {
    /// `MAJOR.MINOR.PATCH`. `deploy/release` reads this line.
    package static let current = "0.9.0"
}
