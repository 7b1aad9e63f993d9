// The settings of TLS. Their names are those of Redis and Valkey.

import TransportSecurity

extension Setting {
    static var tls: [Setting] { tlsFiles + tlsPorts }

    private static var tlsFiles: [Setting] {
        [
            Setting(
                "tls-cert-file", \.tls.certificateFile, .optional(.path("FILE")),
                default: "none: no TLS",
                help:
                    "server certificate chain (PEM); makes --port and --http-port accept only TLS"),
            Setting(
                "tls-key-file", \.tls.keyFile, .optional(.path("FILE")), default: "tls-cert-file",
                help: "private key of the server certificate (PEM, no passphrase)"),
            Setting(
                "tls-ca-cert-file", \.tls.caFile, .optional(.path("FILE")), default: "none",
                help: """
                    CA certificates for verifying clients and the servers that this node \
                    connects to
                    """),
            Setting(
                "tls-auth-clients", \.tls.clientAuthentication,
                .cases(refusal: "is not 'yes', 'optional' or 'no'"),
                default: "'yes' if --tls-ca-cert-file is set, otherwise 'no'",
                help: "whether clients must present a TLS certificate; health probes are exempt"),
            Setting(
                "tls-auth-clients-user", \.tls.userField,
                .cases(refusal: "is not 'off', 'CN' or 'URI'"),
                help: "field of the client certificate that names the ACL user to log in as"),
            Setting(
                "tls-client-cert-file", \.tls.clientCertificateFile, .optional(.path("FILE")),
                default: "tls-cert-file",
                help: "client certificate that this node presents in imports and MIGRATE"),
            Setting(
                "tls-client-key-file", \.tls.clientKeyFile, .optional(.path("FILE")),
                default: "tls-client-cert-file", help: "private key of the client certificate"),
            Setting(
                "tls-outgoing-ca-cert-file", \.tls.outgoingCAFile, .optional(.path("FILE")),
                default: "the CAs in --tls-ca-cert-file if set, otherwise the system CAs",
                help: """
                    additional CA certificates for verifying servers in imports and MIGRATE; \
                    not used to verify clients
                    """),
            Setting(
                "tls-auto-reload-interval", \.tlsReloadSeconds,
                .number(0...86_400, unit: "SECONDS"),
                help: "interval between reloads of the TLS files; 0 reloads only on SIGHUP"),
        ]
    }

    private static var tlsPorts: [Setting] {
        [
            Setting(
                "tls-port", \.tlsPort, .optional(.port(from: 0)), default: "port",
                help: """
                    TLS port for Redis clients; if --port is also set, that port accepts \
                    unencrypted connections
                    """),
            Setting(
                "http-tls-port", \.httpTLSPort, .optional(.port(from: 0)), default: "http-port",
                help: """
                    TLS port for the REST API; if --http-port is also set, that port accepts plain \
                    HTTP
                    """),
            Setting(
                "announce-tls-port", \.announceTLSPort, .optional(.port(from: 1)),
                default: "the port in use", help: "Redis TLS port to advertise"),
            Setting(
                "announce-http-tls-port", \.announceHTTPTLSPort, .optional(.port(from: 1)),
                default: "the port in use", help: "HTTPS port to advertise"),
            Setting(
                "announce-client-tls-port", \.announceClientTLSPort, .optional(.port(from: 1)),
                default: "the announced port", help: "Redis TLS port to advertise only to clients"),
        ]
    }
}
