// SPDX-License-Identifier: Apache-2.0

#define _GNU_SOURCE
#include "include/CLinux.h"

#include <locale.h>
#include <pthread.h>
#include <wchar.h>

static locale_t unicode;

static void load_locale(void) { unicode = newlocale(LC_CTYPE_MASK, "C.UTF-8", (locale_t)0); }

int clinux_character_width(uint32_t character) {
    static pthread_once_t once = PTHREAD_ONCE_INIT;
    pthread_once(&once, load_locale);
    locale_t former = uselocale(unicode);
    int width = wcwidth((wchar_t)character);
    uselocale(former);
    return width;
}
