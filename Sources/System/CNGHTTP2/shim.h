// SPDX-License-Identifier: Apache-2.0
//
// libnghttp2.

#pragma once

#include <nghttp2/nghttp2.h>
