// The text of `--help`. It is made from the table of settings, so that it cannot miss one.

enum Help {
    static var text: String {
        var lines = [
            "ember-node: one node of a Redis-compatible cluster with an HTTP control plane.",
            "",
            "usage: ember-node --data-dir DIRECTORY [--port PORT] [OPTION ...]",
            "",
            "Each option can stand on the command line (--port 7001), in the environment",
            "(EMBER_PORT=7001) and in a file of 'port = 7001' lines; the first of them wins.",
            "Quotes around a value are taken off.",
            "",
            "The node logs to standard error.",
            "",
            "  --config FILE (EMBER_CONFIG)",
            "      file to read settings from",
        ]
        for setting in Setting.all {
            lines.append("  --\(setting.name) \(setting.unit) (\(setting.variable))")
            let limits = setting.limits.map { "; \($0)" } ?? ""
            let remark = setting.defaultText.map { "default: \($0)" } ?? "required"
            lines.append("      \(setting.help)\(limits) [\(remark)]")
        }
        lines += [
            "  --export-set-aside ID",
            "      print the commands that restore data which the node of --data-dir has set",
            "      aside, for redis-cli --pipe, and stop; the node may be running",
            "  --force-new-configuration",
            "      for disasters, offline: make the node of --data-dir the only voter, and stop;",
            "      only on one node of a cluster",
            "  --repair-keys",
            "      for one start: if the key files are damaged, go on with the keys before the",
            "      damage, and set the rest aside",
        ]
        lines += ["  --version", "      print the version", "  --help", "      print this", ""]
        return lines.joined(separator: "\n")
    }
}
