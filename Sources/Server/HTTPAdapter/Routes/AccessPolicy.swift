// Who may call which operation (see "Access" in ClusterService/DESIGN.md). The check runs when the
// header of a request is there: before its body is read, and before a prepared reply is sent.

import ClusterEngine
import ClusterService
import EmberCluster
import HTTPServer

/// What an operation demands of its client: `x-ember-role` in the contract.
enum AccessRequirement: Hashable, Sendable {
    /// Anybody gets an answer.
    case none
    /// Any valid credentials.
    case login
    case role(AccessRole)

    static let viewer = role(.viewer)
    static let `operator` = role(.operator)
    /// For operations that manage credentials, show who has acted, or reach the keys.
    static let admin = role(.admin)

    func isMet(by login: Login?) -> Bool {
        switch self {
        case .none: true
        case .login: login != nil
        case .role(let needed): login?.principal.role.map { $0 >= needed } ?? false
        }
    }
}

/// The client of an admitted request.
struct AdmittedClient: Sendable {
    /// Nil for a client without valid credentials, at an operation that answers anybody.
    let login: Login?
    let requirement: AccessRequirement
    /// Whether the client may read `/metrics`. Only then do probes show it their checks.
    let seesMetrics: Bool
}

extension HTTPRequest {
    /// Nil for a client without valid credentials, at an operation that answers anybody.
    var login: Login? { (identity as? AdmittedClient)?.login }

    /// The role of the client, also if another node has forwarded its request.
    var role: AccessRole? { ((identity as? ForwardedClient)?.principal ?? login?.principal)?.role }

    /// A request without an identity comes from another node, which has checked its client.
    var seesMetrics: Bool { (identity as? AdmittedClient)?.seesMetrics ?? true }
}

/// Admits requests to the routes of one router.
final class AccessPolicy: Sendable {
    private let service: ClusterService
    private let gate: AccessGate
    private let hosts: HostPolicy
    private let metrics: AccessRequirement
    /// By endpoint. The others only say 404 or 405, which the public contract says too.
    private let requirements: [ObjectIdentifier: AccessRequirement]

    /// - Parameter router: Made of the rows.
    init(
        _ rows: [RouteRow], in router: Router, _ service: ClusterService, hosts: HostPolicy,
        metrics: AccessRequirement
    ) {
        self.service = service
        self.hosts = hosts
        self.metrics = metrics
        gate = service.published.access
        requirements = Dictionary(
            uniqueKeysWithValues: zip(router.routes, rows).map {
                (ObjectIdentifier($0.endpoint), $1.access)
            })
    }

    func admit(_ head: HTTPRequestHead, to endpoint: HTTPEndpoint) -> HTTPAdmission {
        if head.lacksCertificate { return refuse(head, as: nil, .certificateRequired) }
        let requirement = requirements[ObjectIdentifier(endpoint)] ?? AccessRequirement.none
        if let token = head.bearerToken {
            let verdict = Authenticator(service).authenticate(
                token: token, from: head.clientAddress.hostDescription)
            switch verdict {
            // No web page has a token by accident, so `Host` and `Origin` do not matter.
            case .accepted(let login): return admit(login, head, requirement)
            case .refused where requirement != .none:
                return refuse(head, as: nil, .unauthenticated(hasToken: true))
            case .throttled(let delay) where requirement != .none:
                return refuse(head, as: nil, .throttled(retryAfter: delay))
            case .refused, .throttled: break
            }
        }
        let foreign = hosts.refusal(
            head.method, path: head.path, host: head.host, origin: head.origin
        ) { service.view.state.nodes.map(\.address.host) }
        if let foreign { return refuse(head, as: nil, foreign) }
        // A browser shows its certificate to any page, so that comes after the check above.
        let table = gate.table
        let login = head.certificateName.flatMap { table.login(certificateName: $0) }
        return admit(login ?? table.anonymous, head, requirement)
    }

    /// A read ends when its client loses the right to it, and so does the wait for an operation.
    /// Other changes get their answer, because the change itself may be the revocation.
    func revocation(of request: HTTPRequest) -> HTTPRevocation? {
        guard request.method.isRead || request.queryItems.contains(where: { $0.name == "wait" }),
            let client = request.identity as? AdmittedClient, let login = client.login
        else { return nil }
        let isRead = request.method.isRead
        return { [gate] in
            client.requirement.isMet(by: gate.table.renewed(login)) ? nil : .revoked(isRead: isRead)
        }
    }

    private func admit(
        _ login: Login?, _ head: HTTPRequestHead, _ requirement: AccessRequirement
    ) -> HTTPAdmission {
        if requirement.isMet(by: login) {
            return .granted(
                AdmittedClient(
                    login: login, requirement: requirement, seesMetrics: metrics.isMet(by: login)))
        }
        if let login, login.credential != .none, case .role(let role) = requirement {
            return refuse(head, as: login, .forbidden(needs: role.name))
        }
        return refuse(head, as: nil, .unauthenticated(hasToken: false))
    }

    private func refuse(
        _ head: HTTPRequestHead, as login: Login?, _ refusal: HTTPRefusal
    ) -> HTTPAdmission {
        // The credentials may be valid, and the client must not discard them.
        if case .unauthenticated = refusal, !gate.table.isKnown { return .refused(.usersUnknown) }
        // With its path, every request could be a record of its own.
        let caller = Caller(
            principal: login?.principal ?? Principal(name: "", role: nil),
            address: head.clientAddress.description, action: "\(head.method) \(head.template)")
        service.recordRefusal(of: caller, because: refusal.cause)
        return .refused(refusal)
    }
}

extension HTTPRefusal {
    /// For the audit.
    fileprivate var cause: String {
        switch self {
        case .unauthenticated(hasToken: false): "no credentials"
        case .unauthenticated(hasToken: true), .throttled: "invalid token"
        case .forbidden(let role): "requires the role \(role)"
        case .certificateRequired: "no client certificate"
        default: "host or origin not allowed"
        }
    }
}
