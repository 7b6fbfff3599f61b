// SPDX-License-Identifier: Apache-2.0
#include "CLinux.h"

#include <netdb.h>
#include <resolv.h>

static int lacks(const char *host, int type) {
    unsigned char reply[NS_PACKETSZ];
    return res_search(host, ns_c_in, type, reply, sizeof reply) < 0 &&
           (h_errno == HOST_NOT_FOUND || h_errno == NO_DATA);
}

int clinux_name_server_denies(const char *host) {
    return lacks(host, ns_t_a) && lacks(host, ns_t_aaaa);
}
