// SPDX-License-Identifier: Apache-2.0

/// The tag `pingd.jobs` of a member with a disk for jobs, such as `h-0MJQ3X9K2`.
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

    /// The member's release, which the spelling of the run shows; each release can read all.
    package enum Release: Sendable {
        /// 0.5.0: `mjq3x9k2`.
        case fifth
        /// 0.6.0: `0mjq3x9k2`.
        case sixth
        /// `0MJQ3X9K2`; a longer tag might lack room after an upgrade.
        case later
    }

    package var holderState: HolderState
    /// When the process has started or its journal has recovered, in milliseconds since 1970.
    ///
    /// It is higher if another member knows a higher run, as after the clock was set back.
    package let run: UInt64
    package let release: Release

    package init(_ holderState: HolderState, run: UInt64, release: Release = .later) {
        self.release = release
        self.holderState = holderState
        self.run = run
    }

    init?(_ value: String) {
        let parts = value.split(separator: "-", maxSplits: 1)
        guard parts.count == 2, let holderState = HolderState(rawValue: String(parts[0])),
            let run = UInt64(parts[1], radix: 36)
        else { return nil }
        let release: Release =
            !parts[1].hasPrefix("0")
            ? .fifth : parts[1].contains(where: \.isLowercase) ? .sixth : .later
        self.init(holderState, run: run, release: release)
    }

    package var value: String {
        let digits = String(run, radix: 36, uppercase: release == .later)
        return "\(holderState.rawValue)-\(release == .fifth ? "" : "0")\(digits)"
    }
}
