// SPDX-License-Identifier: Apache-2.0

/// The tag `pingd.jobs` of a member with a disk for jobs, such as `h-0mjq3x9k2`.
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
    /// Whether the member is of 0.5.0; later ones put a 0 before the run, which 0.5.0 can read.
    package let isEarlier: Bool

    package init(_ holderState: HolderState, run: UInt64, isEarlier: Bool = false) {
        self.isEarlier = isEarlier
        self.holderState = holderState
        self.run = run
    }

    init?(_ value: String) {
        let parts = value.split(separator: "-", maxSplits: 1)
        guard parts.count == 2, let holderState = HolderState(rawValue: String(parts[0])),
            let run = UInt64(parts[1], radix: 36)
        else { return nil }
        self.init(holderState, run: run, isEarlier: !parts[1].hasPrefix("0"))
    }

    package init?(inMetadata bytes: [UInt8]) {
        guard let tag = MemberMetadata(bytes)?.jobs else { return nil }
        self = tag
    }

    package var value: String {
        "\(holderState.rawValue)-\(isEarlier ? "" : "0")\(String(run, radix: 36))"
    }
}
