"""The suites that run on real systems. `Tests/README.md` has a map."""
