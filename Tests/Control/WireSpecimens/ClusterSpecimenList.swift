import EmberCluster
import WireCodec

/// At least one of every kind, with every case of the enums among them.
package func clusterSpecimens(_ draw: inout Draw) -> [Specimen] {
    var result = [
        Specimen("job", draw.job()), Specimen("state", draw.state()),
    ]
    for command in draw.commands() { result.append(Specimen("command \(command.name)", command)) }
    for error in draw.errors() { result.append(Specimen("error \(error)", error)) }
    for outcome in draw.outcomes() { result.append(Specimen("outcome \(outcome.name)", outcome)) }
    for (name, message) in draw.busMessages() { result.append(Specimen("bus \(name)", message)) }
    return result
}
