// libcurl, loaded at its first use. With the twenty libraries that it needs, it would cost each
// idle node 2 MB. The functions also stand for the variadic ones, which Swift cannot call.
#ifndef EMBER_CURL_H
#define EMBER_CURL_H

#include <curl/curl.h>

/// A new handle; NULL if libcurl is not installed. All other functions need one to exist first.
CURL *ember_curl_open(void);
void ember_curl_close(CURL *curl);
/// Forgets the options, and keeps the connections.
void ember_curl_reset(CURL *curl);
CURLcode ember_curl_perform(CURL *curl);
const char *ember_curl_describe(CURLcode code);

struct curl_slist *ember_curl_append(struct curl_slist *list, const char *line);
void ember_curl_free_list(struct curl_slist *list);

void ember_curl_set_long(CURL *curl, CURLoption option, long value);
void ember_curl_set_offset(CURL *curl, CURLoption option, long value);
/// libcurl copies the string.
void ember_curl_set_string(CURL *curl, CURLoption option, const char *value);
void ember_curl_set_pointer(CURL *curl, CURLoption option, const void *value);
/// The callbacks for the body and the header have the same type.
void ember_curl_set_callback(CURL *curl, CURLoption option, curl_write_callback callback);
void ember_curl_set_progress(CURL *curl, curl_xferinfo_callback callback);
/// libcurl calls it before each time that it sends the request.
void ember_curl_set_sending(CURL *curl, curl_prereq_callback callback);
long ember_curl_get_long(CURL *curl, CURLINFO info);
/// The server's chain, if CURLOPT_CERTINFO was set. It is valid until the handle is reset.
const struct curl_certinfo *ember_curl_get_certificates(CURL *curl);

#endif
