// SPDX-License-Identifier: Apache-2.0

/// The tag `pingd.jobs` of a member with a disk for jobs, such as `h-00MJQ3X9K2`.
///
/// A letter gives the state, and the rest is the run in base 36. All standings are equally long,
/// so that no change lacks room.
package struct JobTag: Equatable, Sendable {
    package enum HolderState: String, Sendable {
        case holding = "h"
        /// The member hands its jobs over, and takes no more.
        case draining = "d"
        /// The member has jobs on its disk, and its process ends or its journal fails.
        case stopped = "s"
    }

    package var holderState: HolderState
    /// When the process has started or its journal has recovered, in milliseconds since 1970.
    ///
    /// It is higher if another member knows a higher run, as after the clock was set back.
    package let run: UInt64
    /// Whether two zeros precede the run; 0.9.0 writes one, and reads both.
    package let hasFourthForm: Bool

    package init(_ holderState: HolderState, run: UInt64, hasFourthForm: Bool = true) {
        self.hasFourthForm = hasFourthForm
        self.holderState = holderState
        self.run = run
    }

    init?(_ value: String) {
        let parts = value.split(separator: "-", maxSplits: 1)
        guard parts.count == 2, let holderState = HolderState(rawValue: String(parts[0])),
            let run = UInt64(parts[1], radix: 36)
        else { return nil }
        self.init(holderState, run: run, hasFourthForm: parts[1].hasPrefix("00"))
    }

    /// Without a zero and capitals, 0.9.0 would send calls in a form that no member reads any more.
    package var value: String {
        "\(holderState.rawValue)-\(hasFourthForm ? "00" : "0")"
            + String(run, radix: 36, uppercase: true)
    }
}
