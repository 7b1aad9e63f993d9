import APIDocuments
import ClusterService
import EmberCluster
import HostSystem
import JSONCoding

/// The ways to carry out a remedy: an API request, a `curl` line and an `emberctl` command.
/// `Remedy+Recipe.swift` has one row for each remedy, from which all of them are derived.
struct RemedyForms {
    /// Nil if the remedy is a command for a shell.
    let request: RemedyRequestDocument?
    /// The `curl` line of the request, or the command for a shell.
    let command: String
    /// The `emberctl` line of the request, or the command for a shell.
    let emberctl: String

    /// - Parameter baseURL: The URL of the API of a node, or of any node for nil.
    init(_ remedy: Remedy, baseURL: (NodeID?) -> String) {
        switch remedy.recipe {
        case .shell(let line):
            request = nil
            command = line
            emberctl = line
        case .call(let call):
            let url = baseURL(call.node)
            let body = call.body.map(Self.json)
            let words = ["emberctl"] + call.arguments + (call.namesEndpoint ? ["-e", url] : [])
            emberctl = words.map(\.asShellWord).joined(separator: " ")
            command =
                "curl -s " + (call.method == "GET" ? "" : "-X \(call.method) ")
                + (url + call.path).inShellQuotes
                + (body.map { " --json \($0.inShellQuotes)" } ?? "")
            var document = RemedyRequestDocument(
                method: call.method, path: call.path, body: body, node_id: call.node?.description)
            document.emberctl_command = emberctl
            request = document
        }
    }

    private static func json(_ body: any Encodable) -> String {
        do {
            return String(decoding: try JSONWriter.write(body).array, as: UTF8.self)
        } catch {
            preconditionFailure("the request of a remedy has no JSON form: \(error)")
        }
    }
}

extension String {
    /// One word of a POSIX shell, with quotes only if it needs them.
    var asShellWord: String {
        let plain = "0123456789_@%+=:,./-".unicodeScalars
        let isPlain = unicodeScalars.allSatisfy {
            $0.isASCII && ($0.properties.isAlphabetic || plain.contains($0))
        }
        return isPlain && !isEmpty ? self : inShellQuotes
    }

    /// This goes by scalars, because a quote followed by a combining mark is another `Character`,
    /// but still a quote to the shell.
    fileprivate var inShellQuotes: String {
        "'" + unicodeScalars.map { $0 == "'" ? #"'\''"# : String($0) }.joined() + "'"
    }
}
