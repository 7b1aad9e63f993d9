// The text of `--help`. It is made from the table of settings, so that it cannot miss one.

enum Help {
    static var text: String {
        var lines = [
            "ember-node: one node of a Redis-compatible cluster with an HTTP control plane.",
            "",
            "usage: ember-node --data-dir DIRECTORY [--port PORT] [OPTION ...]",
            "",
            "Set options on the command line (--port 7001), in the environment (EMBER_PORT=7001)",
            "or in a configuration file ('port = 7001'), in that order of precedence.",
            "Quotes around a value are removed.",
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
            "      print keys that the node saved to files instead of discarding them, for",
            "      example after a failover (see 'emberctl set-aside list'), as commands",
            "      for redis-cli --pipe, then exit; works while the node is running",
            "  --force-new-configuration",
            "      disaster recovery: make the stopped node in --data-dir the only Raft voter,",
            "      then exit; never run this on more than one node of a cluster",
            "  --repair-keys",
            "      if the append-only log is damaged, start with the data before the damage",
            "      and save the rest to set-aside files; if the log is missing, start empty;",
            "      use for one start only",
        ]
        lines += [
            "  --version", "      print the version", "  --help", "      print this help", "",
        ]
        return lines.joined(separator: "\n")
    }
}
