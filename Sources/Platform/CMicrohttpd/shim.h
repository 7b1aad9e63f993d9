// Wraps libmicrohttpd's variadic functions and its va_list logger, which Swift cannot call.
// Everything else is used through the imported header.
#ifndef EMBER_CMICROHTTPD_SHIM_H
#define EMBER_CMICROHTTPD_SHIM_H

#include <microhttpd.h>
#include <stdarg.h>
#include <stdio.h>

/// Starts a daemon; `options` ends with `MHD_OPTION_END`. The port is ignored when a listening
/// socket is among the options.
static inline struct MHD_Daemon *ember_mhd_start(
    unsigned int flags, MHD_AccessHandlerCallback handler, void *context,
    struct MHD_OptionItem *options) {
    return MHD_start_daemon(
        flags, 0, NULL, NULL, handler, context, MHD_OPTION_ARRAY, options, MHD_OPTION_END);
}

/// The client's address; valid while the connection is.
static inline const struct sockaddr *ember_mhd_client_address(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CLIENT_ADDRESS);
    return info ? info->client_addr : NULL;
}

/// The socket of a connection; -1 when there is none.
static inline int ember_mhd_descriptor(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_FD);
    return info ? info->connect_fd : -1;
}

/// The session of GnuTLS; NULL for a plain connection.
static inline void *ember_mhd_tls_session(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_GNUTLS_SESSION);
    return info ? info->tls_session : NULL;
}

/// The pointer that was stored when the connection began.
static inline void *ember_mhd_socket_context(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_SOCKET_CONTEXT);
    return info ? info->socket_context : NULL;
}

/// The bytes of the request line and the header, with the empty line that ends them.
static inline size_t ember_mhd_header_size(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_REQUEST_HEADER_SIZE);
    return info ? info->header_size : 0;
}

/// 1 if the connection is suspended.
static inline int ember_mhd_is_suspended(struct MHD_Connection *connection) {
    const union MHD_ConnectionInfo *info =
        MHD_get_connection_info(connection, MHD_CONNECTION_INFO_CONNECTION_SUSPENDED);
    return info && info->suspended == MHD_YES;
}

/// Sets the idle time-out of one connection in seconds; 0 means none.
static inline enum MHD_Result ember_mhd_set_timeout(
    struct MHD_Connection *connection, unsigned int seconds) {
    return MHD_set_connection_option(connection, MHD_CONNECTION_OPTION_TIMEOUT, seconds);
}

/// Lets the end of the connection end the body, as in HTTP/1.0.
static inline enum MHD_Result ember_mhd_end_by_close(struct MHD_Response *response) {
    return MHD_set_response_options(
        response, MHD_RF_HTTP_VERSION_1_0_ONLY, MHD_RO_END);
}

/// Where the daemon's own messages go, already formatted.
struct ember_mhd_log {
    void (*write)(void *context, const char *message);
    void *context;
};

static inline void ember_mhd_format_log(void *log, const char *format, va_list arguments) {
    char message[512];
    struct ember_mhd_log *sink = (struct ember_mhd_log *)log;
    vsnprintf(message, sizeof message, format, arguments);
    sink->write(sink->context, message);
}

/// The option that sends the daemon's messages to `log`, which must outlive the daemon.
static inline struct MHD_OptionItem ember_mhd_log_option(struct ember_mhd_log *log) {
    struct MHD_OptionItem item = {
        MHD_OPTION_EXTERNAL_LOGGER, (intptr_t)&ember_mhd_format_log, log};
    return item;
}

static inline size_t ember_mhd_keep_escapes(
    void *context, struct MHD_Connection *connection, char *text) {
    (void)context;
    (void)connection;
    size_t length = 0;
    while (text[length]) length++;
    return length;
}

/// The option that leaves `%41` alone in paths and query arguments. The server decodes them
/// itself, so that `%2F` stays inside its segment and `%00` cannot cut a C string short.
static inline struct MHD_OptionItem ember_mhd_raw_target_option(void) {
    struct MHD_OptionItem item = {
        MHD_OPTION_UNESCAPE_CALLBACK, (intptr_t)&ember_mhd_keep_escapes, NULL};
    return item;
}

static inline void *ember_mhd_hide_cookies(
    void *context, const char *target, struct MHD_Connection *connection) {
    (void)context;
    (void)target;
    MHD_set_connection_value(connection, MHD_HEADER_KIND, MHD_HTTP_HEADER_COOKIE, "");
    // Version 1.0 takes the last record for a part of its buffer if it is a header field.
    MHD_set_connection_value(connection, MHD_COOKIE_KIND, "", "");
    return NULL;
}

/// The option that keeps libmicrohttpd from parsing cookies, which would cost a copy of them and
/// a record for each. It parses only the first field `Cookie`, so an empty one is put in front
/// when the request line has arrived.
static inline struct MHD_OptionItem ember_mhd_unparsed_cookies_option(void) {
    struct MHD_OptionItem item = {
        MHD_OPTION_URI_LOG_CALLBACK, (intptr_t)&ember_mhd_hide_cookies, NULL};
    return item;
}

/// The option that has `callback` called when a request is over, whatever its end.
static inline struct MHD_OptionItem ember_mhd_completed_option(
    MHD_RequestCompletedCallback callback, void *context) {
    struct MHD_OptionItem item = {MHD_OPTION_NOTIFY_COMPLETED, (intptr_t)callback, context};
    return item;
}

/// The option that has `callback` called when a connection begins and when it ends.
static inline struct MHD_OptionItem ember_mhd_connection_option(
    MHD_NotifyConnectionCallback callback, void *context) {
    struct MHD_OptionItem item = {MHD_OPTION_NOTIFY_CONNECTION, (intptr_t)callback, context};
    return item;
}

static inline int ember_mhd_no_certificate(void) { return -1; }

/// The option that lets a daemon speak TLS without a certificate of its own. A session that is not
/// given one fails its handshake.
static inline struct MHD_OptionItem ember_mhd_no_certificate_option(void) {
    struct MHD_OptionItem item = {
        MHD_OPTION_HTTPS_CERT_CALLBACK, 0, (void *)&ember_mhd_no_certificate};
    return item;
}

#endif
