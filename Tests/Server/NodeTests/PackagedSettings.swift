@testable import ember_node

/// The files of the Debian package that follow from the table of settings.
enum PackagedSettings {
    static let configurationPath = "deploy/debian/ember.conf"
    static let manualPath = "deploy/debian/ember-node.8"

    // MARK: The configuration file

    static var configuration: String {
        let groups = Setting.groups.flatMap { group in
            ["### \(group.title)"] + group.rows.filter { !setByUnit.contains($0.name) }.map(entry)
        }
        return ([configurationHead] + groups).joined(separator: "\n\n") + "\n"
    }

    /// The unit sets these, so the file cannot change them.
    private static let setByUnit = ["port", "data-dir", "require-auth"]

    private static let configurationHead = """
        # The settings of all nodes on this machine; see ember-node(8).
        #
        # `systemctl enable --now ember@6379` starts a node on port 6379, with its data in
        # /var/lib/ember/6379. A node reads this file at its start. Settings for that node
        # alone go into /etc/ember/6379.env, as lines like EMBER_MAX_MEMORY=4000000000.
        #
        # A node needs credentials, even on loopback: run ember-make-credentials, or turn that
        # off with EMBER_REQUIRE_AUTH=no in /etc/ember/6379.env. For a network, set bind,
        # cluster-secret-file, bootstrap-token-file and tls-cert-file. With founders, the nodes
        # then form their cluster by themselves.
        #
        # A value below is the default. Of two lines with the same name, the later one counts.
        """

    private static func entry(_ setting: Setting) -> String {
        let value = defaultValue(of: setting)
        let limits = setting.limits.map { ", \($0)" } ?? ""
        var texts = [sentence(setting.help), "Value: \(setting.unit)\(limits)"]
        if value == nil, let remark = setting.defaultText { texts.append("Default: \(remark)") }
        let comment = texts.flatMap { wrap($0, to: 86) }.map { "# \($0)\n" }.joined()
        return comment + "#\(setting.name) =" + (value.map { " \($0)" } ?? "")
    }

    /// Nil where the default is described in words, such as `port + 1000` or `tls-cert-file`.
    private static func defaultValue(of setting: Setting) -> String? {
        guard let text = setting.defaultText, !text.contains(" "), text != "none",
            !Setting.all.contains(where: { $0.name == text })
        else { return nil }
        return text
    }

    // MARK: The manual page

    /// The page, with new text between its two marks. Nil if it lacks them.
    static func manual(_ page: String) -> String? {
        guard let start = page.firstRange(of: ".\\\" Begin of the generated settings.\n"),
            let end = page.firstRange(of: ".\\\" End of the generated settings.\n")
        else { return nil }
        let lines = Setting.groups.flatMap { [".SS \($0.title)"] + $0.rows.flatMap(paragraph) }
        let settings = lines.map { $0 + "\n" }.joined()
        return String(page[..<start.upperBound]) + settings + String(page[end.lowerBound...])
    }

    private static func paragraph(_ setting: Setting) -> [String] {
        let limits = setting.limits.map { " Values: \($0)." } ?? ""
        let remark = setting.defaultText.map { " Default: \($0)." } ?? " It is required."
        // groff takes a line that begins with an apostrophe for a request, and drops it.
        let text = wrap(sentence(setting.help) + limits + remark, to: 80)
            .map { $0.hasPrefix("'") ? "\\&\($0)" : $0 }
        let lines = [".TP", ".BI --\(setting.name) \" \(setting.unit)\""] + text
        return lines.map { $0.replacing("-", with: "\\-") }
    }

    // MARK: Text

    private static func sentence(_ help: String) -> String {
        help.prefix(1).uppercased() + String(help.dropFirst()) + "."
    }

    private static func wrap(_ text: String, to width: Int) -> [String] {
        text.split(separator: " ").reduce(into: [String]()) { lines, word in
            if let last = lines.last, last.count + 1 + word.count <= width {
                lines[lines.count - 1] = "\(last) \(word)"
            } else {
                lines.append(String(word))
            }
        }
    }
}
