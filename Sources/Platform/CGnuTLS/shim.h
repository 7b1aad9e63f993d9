// Wraps the macros of GnuTLS that Swift cannot use. Everything else is used through the imported
// headers.
#ifndef EMBER_CGNUTLS_SHIM_H
#define EMBER_CGNUTLS_SHIM_H

#include <gnutls/crypto.h>
#include <gnutls/gnutls.h>
#include <gnutls/x509.h>
#include <stdbool.h>

/// Makes a session that never blocks. It is never resumed, so each one checks its peer.
static inline int ember_tls_open(gnutls_session_t *session, bool is_server) {
    unsigned int role = is_server ? GNUTLS_SERVER : GNUTLS_CLIENT;
    return gnutls_init(session, role | GNUTLS_NONBLOCK | GNUTLS_NO_TICKETS);
}

/// Whether the first handshake of the session is complete.
static inline bool ember_tls_is_established(gnutls_session_t session) {
    char *description = gnutls_session_get_desc(session);
    bool is_established = description != NULL;
    gnutls_free(description);
    return is_established;
}

/// Flags of a verification that refuses keys and signatures below 112 bits of security.
static inline unsigned int ember_tls_verify_flags(bool checks_time) {
    unsigned int any_time =
        GNUTLS_VERIFY_DISABLE_TIME_CHECKS | GNUTLS_VERIFY_DISABLE_TRUSTED_TIME_CHECKS;
    return GNUTLS_PROFILE_TO_VFLAGS(GNUTLS_PROFILE_MEDIUM) | (checks_time ? 0 : any_time);
}

/// Frees memory that GnuTLS has allocated.
static inline void ember_tls_free(void *memory) { gnutls_free(memory); }

/// Of the C library, whose headers declare it only with `_GNU_SOURCE`.
int memfd_create(const char *name, unsigned int flags);

#endif
