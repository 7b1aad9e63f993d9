// Wraps the variadic functions of libcurl, which Swift cannot call.
#ifndef EMBER_CCURL_SHIM_H
#define EMBER_CCURL_SHIM_H

#include <curl/curl.h>

static inline void ember_curl_set_long(CURL *curl, CURLoption option, long value) {
    curl_easy_setopt(curl, option, value);
}

static inline void ember_curl_set_offset(CURL *curl, CURLoption option, long value) {
    curl_easy_setopt(curl, option, (curl_off_t)value);
}

/// libcurl copies the string.
static inline void ember_curl_set_string(CURL *curl, CURLoption option, const char *value) {
    curl_easy_setopt(curl, option, value);
}

static inline void ember_curl_set_pointer(CURL *curl, CURLoption option, void *value) {
    curl_easy_setopt(curl, option, value);
}

/// The callbacks for the body, the header and the upload have the same type.
static inline void ember_curl_set_callback(CURL *curl, CURLoption option,
                                           curl_write_callback callback) {
    curl_easy_setopt(curl, option, callback);
}

static inline void ember_curl_set_progress(CURL *curl, curl_xferinfo_callback callback) {
    curl_easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, callback);
}

static inline long ember_curl_get_long(CURL *curl, CURLINFO info) {
    long value = 0;
    curl_easy_getinfo(curl, info, &value);
    return value;
}

#endif
