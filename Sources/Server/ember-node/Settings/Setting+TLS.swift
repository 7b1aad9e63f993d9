// The settings of TLS. Their names are those of Redis and Valkey.

import TransportSecurity

extension Setting {
    static var tls: [Setting] { tlsFiles + tlsPorts }

    private static var tlsFiles: [Setting] {
        [
            Setting(
                "tls-cert-file", \.tls.certificateFile, .optional(.path("FILE")),
                default: "none: no TLS",
                help: "certificate with its intermediates, in PEM; port and http-port then speak "
                    + "only TLS"),
            Setting(
                "tls-key-file", \.tls.keyFile, .optional(.path("FILE")), default: "tls-cert-file",
                help: "its key, in PEM and without a password"),
            Setting(
                "tls-ca-cert-file", \.tls.caFile, .optional(.path("FILE")), default: "none",
                help: "authorities that certify clients, and servers that this node "
                    + "connects to"),
            Setting(
                "tls-auth-clients", \.tls.clientAuthentication,
                .cases(refusal: "is not yes, optional or no"),
                default: "yes with tls-ca-cert-file, else no",
                help: "whether clients must show a certificate; probes never need one"),
            Setting(
                "tls-auth-clients-user", \.tls.userField, .cases(refusal: "is not off, CN or URI"),
                help: "the field of a client's certificate that names its user"),
            Setting(
                "tls-client-cert-file", \.tls.clientCertificateFile, .optional(.path("FILE")),
                default: "tls-cert-file",
                help: "certificate that imports and MIGRATE show to servers"),
            Setting(
                "tls-client-key-file", \.tls.clientKeyFile, .optional(.path("FILE")),
                default: "tls-client-cert-file", help: "its key"),
            Setting(
                "tls-outgoing-ca-cert-file", \.tls.outgoingCAFile, .optional(.path("FILE")),
                default: "none; the system's without tls-ca-cert-file",
                help: "more authorities for the servers of imports and MIGRATE; they certify no "
                    + "client"),
            Setting(
                "tls-auto-reload-interval", \.tlsReloadSeconds,
                .number(0...86_400, unit: "SECONDS"),
                help: "how often these files are read again; 0: only on SIGHUP"),
        ]
    }

    private static var tlsPorts: [Setting] {
        [
            Setting(
                "tls-port", \.tlsPort, .optional(.port(from: 0)), default: "port",
                help: "Redis clients with TLS; if port is given too, that one stays plain"),
            Setting(
                "http-tls-port", \.httpTLSPort, .optional(.port(from: 0)), default: "http-port",
                help: "the REST API with TLS; if http-port is given too, that one stays plain"),
            Setting(
                "announce-tls-port", \.announceTLSPort, .optional(.port(from: 1)),
                default: "the port in use", help: "RESP port with TLS that others use"),
            Setting(
                "announce-http-tls-port", \.announceHTTPTLSPort, .optional(.port(from: 1)),
                default: "the port in use", help: "HTTP port with TLS that others use"),
        ]
    }
}
