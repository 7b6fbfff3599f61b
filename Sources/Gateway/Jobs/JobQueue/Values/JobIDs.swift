// SPDX-License-Identifier: Apache-2.0

import TextForms

/// Makes the ids of jobs at the node that a sender asks, so that the node can repeat the request.
///
/// From the highest bit down, an id has:
///
///     without a key   0 | 41 bits of the time | 46 random bits | the line in 16 | queue
///     with a key      1 | 63 bits of the key | 24 of the payloads | the line in 16 | queue
///     a brief key     1 | 63 bits of key and payloads | 24 zeros | the line in 16 | queue
///     of settings     0 | 41 zeros | 62 bits of the queue's name | queue
///
/// Jobs that are added together are neighbours on the disk. The 24 bits of the queue's name keep a
/// client that may use one queue from finishing the jobs of another.
package enum JobIDs {
    /// - `chance`: new for each request; a machine resumed from a snapshot would repeat a counter.
    package static func random(
        _ count: Int,
        unixMilliseconds time: Int64,
        chance: UInt64,
        for queue: String
    ) -> [Job.ID] {
        let bits = Job.ID(time & (1 << 41 - 1)) << 46 | Job.ID(chance >> 18)
        return series(count, from: bits << 40, for: queue)
    }

    /// - `key`, `payloads`: cryptographic hashes of the queue with the key, and of all payloads.
    package static func keyed(_ count: Int, key: [UInt8], payloads: [UInt8], for queue: String)
        -> [Job.ID]
    {
        // Zeros mark a brief key.
        let bits: Job.ID = number(key.prefix(8)) << 24 | max(1, number(payloads.prefix(3)))
        return series(count, from: 1 << 127 | bits << 40, for: queue)
    }

    /// For a key that only the retries of an SDK repeat, and that is forgotten after them.
    ///
    /// - `hash`: a cryptographic hash of the queue, the key and all payloads.
    package static func brieflyKeyed(_ count: Int, hash: [UInt8], for queue: String) -> [Job.ID] {
        series(count, from: 1 << 127 | number(hash.prefix(8)) << 64, for: queue)
    }

    private static func number(_ bytes: ArraySlice<UInt8>) -> Job.ID {
        bytes.reduce(0) { $0 << 8 | Job.ID($1) }
    }

    static func settings(of queue: String) -> Job.ID {
        Job.ID(Ownership(of: queue).score("settings") >> 2) << 24 | mark(of: queue)
    }

    private static func series(_ count: Int, from first: Job.ID, for queue: String) -> [Job.ID] {
        JobSeries(first | mark(of: queue), count: count).ids
    }

    fileprivate static func mark(of queue: String) -> Job.ID {
        Job.ID(Ownership(of: queue).score("") & 0xFF_FFFF)
    }
}

extension Job.ID {
    package var hasKey: Bool { self >> 127 == 1 }

    /// Whether this is the first job of a request with a key.
    package var isFirstOfKey: Bool { hasKey && line == 0 }
    var hasBriefKey: Bool { hasKey && (self >> 40) & 0xFF_FFFF == 0 }

    /// The bits that all ids with the same idempotency key share.
    package var key: UInt64 { UInt64(self >> 64) }

    /// All ids that have this id's key.
    package var idsOfKey: ClosedRange<Job.ID> { (Job.ID(key) << 64)...(self | Job.ID(UInt64.max)) }

    /// The job's place in its request, from 0.
    var line: Int { Int((self >> 24) & 0xFFFF) }

    /// Whether both ids were made from one key, but for other payloads.
    func reusesKey(of other: Job.ID) -> Bool {
        key == other.key && self >> 40 != other >> 40
    }

    package func isOf(queue: String) -> Bool { self & 0xFF_FFFF == JobIDs.mark(of: queue) }

    package func isOfSameQueue(as other: Job.ID) -> Bool { (self ^ other) & 0xFF_FFFF == 0 }

    /// 32 hexadecimal digits.
    package var jobText: String {
        withUnsafeBytes(of: bigEndian) { String(inHexadecimal: $0) }
    }

    package init?(jobText text: some Collection<UInt8>) {
        guard text.count == 32 else { return nil }
        self = 0
        for byte in text {
            guard let digit = byte.hexadecimalValue else { return nil }
            self = self << 4 | Job.ID(digit)
        }
    }
}

/// What a worker shows to acknowledge, extend or release a job.
package struct LeaseToken: Hashable, Sendable {
    package let job: Job.ID
    /// See `Job.leases`.
    package let lease: Int
    /// The member that has given the lease.
    package let member: String

    package init(job: Job.ID, lease: Int, member: String) {
        self.job = job
        self.lease = lease
        self.member = member
    }

    /// `ID.LEASE.MEMBER`; the member is in hexadecimal, so that no token needs quotes in a shell.
    package var text: String {
        var name: String = member
        return String(unsafeUninitializedCapacity: 34 + ShortText.digitLimit + 2 * name.utf8.count)
        {
            buffer in
            var text = ShortText(buffer: buffer)
            withUnsafeBytes(of: job.bigEndian) { text.put(inHexadecimal: $0) }
            text.put(".")
            text.put(digitsOf: UInt64(lease))
            text.put(".")
            name.withUTF8 { text.put(inHexadecimal: UnsafeRawBufferPointer($0)) }
            return text.written.count
        }
    }

    package init?(text: String) {
        var text: String = text
        guard let token = text.withUTF8(Self.init(bytes:)) else { return nil }
        self = token
    }

    private init?(bytes: UnsafeBufferPointer<UInt8>) {
        let dot = UInt8(ascii: ".")
        guard bytes.count > 33, bytes[32] == dot, let job = Job.ID(jobText: bytes[..<32]),
            let end = bytes[33...].firstIndex(of: dot),
            let lease = UInt32(
                String(decoding: UnsafeBufferPointer(rebasing: bytes[33..<end]), as: UTF8.self)
            ),
            case let digits = bytes.count - end - 1, digits % 2 == 0, (2...1_024).contains(digits)
        else { return nil }
        let member = String(unsafeUninitializedCapacity: digits / 2) { name in
            for index in 0..<digits / 2 {
                let (high, low) = (bytes[end + 1 + 2 * index], bytes[end + 2 + 2 * index])
                guard let high = high.hexadecimalValue, let low = low.hexadecimalValue else {
                    return 0
                }
                name[index] = high << 4 | low
            }
            return digits / 2
        }
        guard !member.isEmpty else { return nil }
        self.init(job: job, lease: Int(lease), member: member)
    }
}

extension UInt8 {
    fileprivate var hexadecimalValue: UInt8? {
        switch self {
        case UInt8(ascii: "0")...UInt8(ascii: "9"): self - UInt8(ascii: "0")
        case UInt8(ascii: "a")...UInt8(ascii: "f"): self - UInt8(ascii: "a") + 10
        default: nil
        }
    }
}
