// SPDX-License-Identifier: Apache-2.0

import JobQueue

/// The calls and replies of `pingd.queue` and `pingd.job-sync`, and a job's row in the journal.
enum JobProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let bytes = Array(input)
        let again = "what was read can be written and read"
        if let value = QueueRequest.read(bytes) {
            try hold(QueueRequest.read(value.bytes) == value, again)
        }
        if let value = QueueReply.read(bytes) {
            try hold(QueueReply.read(value.bytes(in: .fourth)) == value, again)
        }
        if let value = JobSyncCall.read(bytes) {
            try hold(JobSyncCall.read(value.bytes) == value, again)
        }
        if let value = JobSyncReply.read(bytes) {
            try hold(JobSyncReply.read(value.bytes) == value, again)
        }
        if let value = JobRecord.read(input) {
            try hold(value.bytes.withUnsafeBytes(JobRecord.read) == value, again)
            _ = value.job.options.pause(after: value.job.attempt, of: value.job.id)
            _ = value.removal
        }
        _ = JobCursor(bytes: bytes)
        _ = JobContent([], encodedAttributes: bytes, checksum: nil).attributes
        _ = LeaseToken(text: String(decoding: bytes, as: UTF8.self))
    }
}
