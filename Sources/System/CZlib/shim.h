// SPDX-License-Identifier: Apache-2.0
//
// zlib.

#pragma once

#include <zlib.h>
