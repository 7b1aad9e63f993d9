#include "ember_curl.h"

#include <dlfcn.h>
#include <pthread.h>
#include <stdbool.h>

static struct {
    __typeof__(curl_global_init) *global_init;
    __typeof__(curl_easy_init) *easy_init;
    __typeof__(curl_easy_cleanup) *easy_cleanup;
    __typeof__(curl_easy_reset) *easy_reset;
    __typeof__(curl_easy_perform) *easy_perform;
    __typeof__(curl_easy_strerror) *easy_strerror;
    __typeof__(curl_easy_setopt) *easy_setopt;
    __typeof__(curl_easy_getinfo) *easy_getinfo;
    __typeof__(curl_slist_append) *slist_append;
    __typeof__(curl_slist_free_all) *slist_free_all;
} library;

static bool is_loaded;

static void load(void) {
    // Debian's build on GnuTLS comes first, because both programs have that library already.
    void *handle = dlopen("libcurl-gnutls.so.4", RTLD_NOW);
    if (!handle) handle = dlopen("libcurl.so.4", RTLD_NOW);
    if (!handle) return;
#define FIND(name) (library.name = dlsym(handle, "curl_" #name))
    is_loaded = FIND(global_init) && FIND(easy_init) && FIND(easy_cleanup) && FIND(easy_reset) &&
                FIND(easy_perform) && FIND(easy_strerror) && FIND(easy_setopt) &&
                FIND(easy_getinfo) && FIND(slist_append) && FIND(slist_free_all) &&
                library.global_init(CURL_GLOBAL_DEFAULT) == CURLE_OK;
}

CURL *ember_curl_open(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load);
    return is_loaded ? library.easy_init() : NULL;
}

void ember_curl_close(CURL *curl) { library.easy_cleanup(curl); }

void ember_curl_reset(CURL *curl) { library.easy_reset(curl); }

CURLcode ember_curl_perform(CURL *curl) { return library.easy_perform(curl); }

const char *ember_curl_describe(CURLcode code) { return library.easy_strerror(code); }

struct curl_slist *ember_curl_append(struct curl_slist *list, const char *line) {
    return library.slist_append(list, line);
}

void ember_curl_free_list(struct curl_slist *list) { library.slist_free_all(list); }

void ember_curl_set_long(CURL *curl, CURLoption option, long value) {
    library.easy_setopt(curl, option, value);
}

void ember_curl_set_offset(CURL *curl, CURLoption option, long value) {
    library.easy_setopt(curl, option, (curl_off_t)value);
}

void ember_curl_set_string(CURL *curl, CURLoption option, const char *value) {
    library.easy_setopt(curl, option, value);
}

void ember_curl_set_pointer(CURL *curl, CURLoption option, const void *value) {
    library.easy_setopt(curl, option, value);
}

void ember_curl_set_callback(CURL *curl, CURLoption option, curl_write_callback callback) {
    library.easy_setopt(curl, option, callback);
}

void ember_curl_set_progress(CURL *curl, curl_xferinfo_callback callback) {
    library.easy_setopt(curl, CURLOPT_XFERINFOFUNCTION, callback);
}

void ember_curl_set_sending(CURL *curl, curl_prereq_callback callback) {
    library.easy_setopt(curl, CURLOPT_PREREQFUNCTION, callback);
}

long ember_curl_get_long(CURL *curl, CURLINFO info) {
    long value = 0;
    library.easy_getinfo(curl, info, &value);
    return value;
}

const struct curl_certinfo *ember_curl_get_certificates(CURL *curl) {
    struct curl_certinfo *chain = NULL;
    library.easy_getinfo(curl, CURLINFO_CERTINFO, &chain);
    return chain;
}
