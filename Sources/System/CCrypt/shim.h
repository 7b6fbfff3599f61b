// SPDX-License-Identifier: Apache-2.0
//
// libcrypt.

#pragma once

#include <crypt.h>
