// SPDX-License-Identifier: Apache-2.0

#include "COpenSSL.h"
#include "functions.h"

#include <dlfcn.h>
#include <pthread.h>
#include <string.h>

struct libcrypto_functions libcrypto;
struct libssl_functions libssl;

#define NAME(name) #name,

/// Loads a library, and fills a table with its functions. Returns NULL, or what the loader says.
static const char *load(const char *file, const char *const *names, size_t count, void *table) {
    void **functions = table;
    void *library = dlopen(file, RTLD_NOW | RTLD_LOCAL);
    for (size_t i = 0; library != NULL && i < count; i++) {
        functions[i] = dlsym(library, names[i]);
        if (functions[i] == NULL) library = NULL;
    }
    if (library != NULL) return NULL;
    const char *words = dlerror();
    // The loader's words last until its next call in this thread.
    char *copy = words == NULL ? NULL : strdup(words);
    return copy != NULL ? copy : "it cannot be loaded";
}

static const char *crypto_problem;

static void load_crypto(void) {
    static const char *const names[] = {LIBCRYPTO_FUNCTIONS(NAME)};
    _Static_assert(sizeof names == sizeof libcrypto, "a name for each function");
    crypto_problem = load("libcrypto.so.3", names, sizeof names / sizeof *names, &libcrypto);
    if (crypto_problem != NULL) return;
    // Without NO_ATEXIT, exit(3) takes OpenSSL's memory away from threads that still run. The first
    // use of an algorithm reads openssl.cnf in any case. Here, that comes before the pages of the
    // start are released.
    libcrypto.OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT | OPENSSL_INIT_LOAD_CONFIG, NULL);
}

const char *copenssl_crypto_problem(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_crypto);
    return crypto_problem;
}

static const char *ssl_problem;

static void load_ssl(void) {
    static const char *const names[] = {LIBSSL_FUNCTIONS(NAME)};
    _Static_assert(sizeof names == sizeof libssl, "a name for each function");
    ssl_problem = copenssl_crypto_problem();
    if (ssl_problem != NULL) return;
    ssl_problem = load("libssl.so.3", names, sizeof names / sizeof *names, &libssl);
}

const char *copenssl_tls_problem(void) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_ssl);
    return ssl_problem;
}
