// SPDX-License-Identifier: Apache-2.0

import TestSupport
import Testing

/// Every test that starts programs, one at a time in each process.
///
/// They watch timers of real processes, and a machine with a dozen clusters on it keeps no time.
/// `scripts/test --peers` runs three of the nested suites at once, each in its own network.
@Suite(.scoped, .whenAsked, .unlabelled, .openGossip, .serialized)
enum RealPrograms {}
