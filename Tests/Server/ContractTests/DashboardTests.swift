import Foundation
import TestKit
import Testing

/// The dashboards of `deploy/grafana` and the alert rules agree with the reference of the metrics.
/// `Tests/System/Clients/test_monitoring.py` runs their queries on a real Prometheus.
struct DashboardTests {
    private struct Dashboard: Decodable {
        var uid: String
        var panels: [Panel]
    }

    private struct Panel: Decodable {
        struct Position: Decodable {
            var x, y, w, h: Int

            var cells: [[Int]] { (x..<x + w).flatMap { x in (y..<y + h).map { [x, $0] } } }
        }

        struct Target: Decodable {
            var expr: String
            var legendFormat: String?
        }

        struct FieldConfig: Decodable {
            struct Defaults: Decodable { var unit: String }
            var defaults: Defaults
        }

        var id: Int
        var type: String
        var title: String
        var gridPos: Position
        var description: String?
        var fieldConfig: FieldConfig?
        var datasource: [String: String]?
        var targets: [Target]?
    }

    /// The labels of each metric, as `metrics.md` has them.
    private let labels: [String: Set<String>]
    private let dashboards: [Dashboard]

    init() throws {
        var labels: [String: Set<String>] = [
            "up": [], "ALERTS": ["alertname", "alertstate", "severity"],
        ]
        let reference = try Repository.text(of: "deploy/docs/reference/metrics.md")
        for row in reference.split(separator: "\n") where row.hasPrefix("| `") {
            let cells = row.components(separatedBy: " | ")
            let name = Self.words(in: cells[0]).joined()
            let own = Set(Self.words(in: cells[2]))
            if cells[1] == "histogram" {
                labels[name + "_bucket"] = own.union(["le"])
                for suffix in ["_sum", "_count"] { labels[name + suffix] = own }
            } else {
                labels[name] = own
            }
        }
        self.labels = labels.mapValues { $0.union(["job", "instance"]) }
        let folder = Repository.url("deploy/grafana")
        dashboards = try FileManager.default.contentsOfDirectory(atPath: folder.path)
            .filter { $0.hasSuffix(".json") }
            .map { try Data(contentsOf: folder.appending(path: $0)) }
            .map { try JSONDecoder().decode(Dashboard.self, from: $0) }
    }

    private static func words(in text: some StringProtocol) -> [String] {
        text.split { !$0.isLetter && !$0.isNumber && $0 != "_" }.map { String($0) }
    }

    /// The metrics and labels that a query and its legend name, and that do not exist.
    private func unknownNames(in query: String, legend: String = "") -> [String] {
        var unknown: [String] = []
        var available = Set<String>()
        for match in query.matches(of: /\b((?:ember_|process_|ALERTS|up\b)\w*)(\{[^}]*\})?/) {
            guard let own = labels[String(match.1)] else {
                unknown.append(String(match.1))
                continue
            }
            available.formUnion(own)
            let matched = (match.2 ?? "").matches(of: /[{,](\w+)[=!]/).map { String($0.1) }
            unknown += matched.filter { !own.contains($0) }
        }
        let grouped = query.matches(of: /\b(?:by|on|ignoring) \(([^)]*)\)/).map(\.1)
        let shown = legend.matches(of: /\{\{(\w+)\}\}/).map(\.1)
        let named = (grouped + shown).flatMap { Self.words(in: $0) }
        return unknown + named.filter { !available.contains($0) }
    }

    @Test func `panels name only metrics and labels that exist, of the chosen cluster`() {
        let targets = dashboards.flatMap(\.panels).flatMap { $0.targets ?? [] }
        #expect(targets.count > 80)
        for target in targets {
            let query = target.expr
            #expect(unknownNames(in: query, legend: target.legendFormat ?? "") == [], "\(query)")
            let selectors = query.matches(of: /\b(?:ember_|process_|ALERTS)\w*(\{job="\$job")?/)
            #expect(selectors.allSatisfy { $0.1 != nil }, "\(query)")
        }
    }

    @Test func `alert rules name only metrics and labels that exist`() throws {
        let rules = try Repository.text(of: "deploy/prometheus/alerts.yml")
            .components(separatedBy: "- alert: ").dropFirst()
        #expect(rules.count > 20)
        for rule in rules {
            let query = rule.components(separatedBy: "labels: {")[0]
            #expect(unknownNames(in: query) == [], "\(query)")
        }
    }

    @Test func `a wrong metric, matcher, grouping or legend is found`() {
        let query = #"sum by (code, kin) (ember_resp_errors_total{cod="OOM"}) / ember_nothing"#
        let unknown = unknownNames(in: query, legend: "{{code}} {{node}}")
        #expect(unknown == ["cod", "ember_nothing", "kin", "node"])
    }

    @Test func `panels are described, have units, and fill the grid without overlapping`() {
        #expect(Set(dashboards.map(\.uid)).count == dashboards.count)
        for dashboard in dashboards {
            let panels = dashboard.panels
            let cells = panels.flatMap(\.gridPos.cells)
            let height = panels.map { $0.gridPos.y + $0.gridPos.h }.max() ?? 0
            let grid = Panel.Position(x: 0, y: 0, w: 24, h: height).cells
            let fillsGrid = cells.count == grid.count && Set(cells) == Set(grid)
            #expect(fillsGrid, "\(dashboard.uid)")
            #expect(Set(panels.map(\.id)).count == panels.count, "\(dashboard.uid)")
            for panel in panels where panel.type != "row" {
                #expect(panel.description?.isEmpty == false, "\(panel.title)")
                #expect(panel.fieldConfig?.defaults.unit.isEmpty == false, "\(panel.title)")
                #expect(panel.datasource?["uid"] == "$datasource", "\(panel.title)")
            }
        }
    }
}
