// SPDX-License-Identifier: Apache-2.0

/// The limits of the lane protocol (docs/internals/lane-protocol.md §2, §4, §6).
package enum LaneLimits {
    /// Bytes of application data in one frame.
    package static let pieceBytes = 64 << 10
    /// Bytes of one message; a larger message travels over a stream of its own.
    package static let messageBytes = 1 << 20
    /// Bytes of a body that fit into the frame of its call or reply.
    package static let inlineBodyBytes = pieceBytes - 512
    /// Bytes of the frames in one record: one full frame with its topic, and some control frames.
    static let recordBytes = pieceBytes + 1_024
    /// Bytes of a record's header, which is its length.
    static let recordHeadBytes = 4
    /// Bytes of a method's name.
    package static let methodBytes = 255
    /// Bytes of the text in a refusal.
    static let wordsBytes = 256
    /// Bytes of a member's name in a hello; a member with a longer name has no lanes.
    package static let nameBytes = 255
    /// Credit frames in one record; further ones follow in the next record.
    static let creditsPerRecord = 32
    /// Void frames that may replace acknowledged frames when a peer has restarted.
    ///
    /// They take room in the queue (`LaneSettings.queueFrames`).
    static let rewoundFrames: UInt64 = 8_192

    /// The window that every receiver grants at least.
    static let least = LaneWindow(
        windowBytes: messageBytes + 2 * pieceBytes,
        windowFrames: 256,
        calls: 16,
        bodies: 4,
        bodyWindowBytes: 64 << 10
    )
    /// The window that a receiver may grant at most, so that sums cannot overflow.
    static let most = LaneWindow(
        windowBytes: 1 << 30,
        windowFrames: 1 << 20,
        calls: 65_535,
        bodies: 65_535,
        bodyWindowBytes: 1 << 30
    )
}

/// How much a receiver allows its peer to have under way (docs/internals/lane-protocol.md §2).
///
/// A receiver never changes its window.
package struct LaneWindow: Equatable, Sendable {
    /// Bytes of numbered frames that are not acknowledged.
    package var windowBytes = 4 << 20
    /// Numbered frames that are not acknowledged.
    package var windowFrames = 4_096
    /// Calls that have not ended.
    package var calls = 1_024
    /// Streamed bodies that have not ended, of calls and of replies together.
    package var bodies = 64
    /// Bytes of one streamed body that the application has not consumed, at its start.
    package var bodyWindowBytes = 256 << 10

    /// Whether the window lies between `LaneLimits.least` and `LaneLimits.most`.
    var isPossible: Bool { covers(LaneLimits.least) && LaneLimits.most.covers(self) }

    /// Whether the window allows everything that `other` allows.
    private func covers(_ other: LaneWindow) -> Bool {
        windowBytes >= other.windowBytes && windowFrames >= other.windowFrames
            && coversCalls(of: other)
    }

    /// Whether the window allows every call and body that `other` allows.
    func coversCalls(of other: LaneWindow) -> Bool {
        calls >= other.calls && bodies >= other.bodies && bodyWindowBytes >= other.bodyWindowBytes
    }
}

/// The limits and times of this node's lanes, which the protocol does not fix
/// (docs/internals/lane-protocol.md §11).
package struct LaneSettings: Equatable, Sendable {
    /// The window of this node, granted to every peer.
    package var grants = LaneWindow()
    /// Bytes of all frames that a lane keeps because the peer has not acknowledged them.
    package var queueBytes = 8 << 20
    /// Frames that a lane keeps because the peer has not acknowledged them.
    package var queueFrames = 16_384
    /// Bytes of streamed bodies among `queueBytes`; more would delay the messages behind them.
    package var queuedBodyBytes = 1 << 20
    /// Bytes to which `queuedBodyBytes`, and the window of each received body, can grow.
    ///
    /// More would gain nothing while Linux limits the send buffer of a socket to 4 MiB.
    package var grownBytes: Int = 6 << 20
    /// Bytes that a connection prepares before the socket takes them.
    package var outputBytes = 256 << 10
    /// The time from the dial, or from the peer's hello, until the connection is open.
    package var openingTime = Duration.seconds(5)
    /// How long the peer may be silent before it is pinged, and then before the connection ends.
    package var keepAlive = Duration.seconds(15)
    /// The time in which a peer must take some of the bytes that are written.
    package var writeStall = Duration.seconds(30)
    /// The time after which an idle connection is closed.
    package var idle = Duration.seconds(300)
    /// The longest delay of an acknowledgement that the sender does not wait for.
    package var acknowledgementDelay = Duration.milliseconds(25)
    /// The pause after a failed connection; it doubles up to `redialAtMost`.
    package var redialAfter = Duration.milliseconds(100)
    package var redialAtMost = Duration.seconds(10)

    package init() {}
}
