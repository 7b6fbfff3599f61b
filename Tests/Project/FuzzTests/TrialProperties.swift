// SPDX-License-Identifier: Apache-2.0

import LinkDiagnosis

/// The request of `pingd.test`.
enum TrialRequestProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        guard let request = TrialRequest(Array(input)) else { return }
        try hold(request.targets.count <= DoctorRun.targetLimit, "the targets are limited")
        let size = request.size
        try hold(size.spread > .zero && size.limit <= TrialSize.longest, "and so is the time")
        try hold(request.encoded.dropFirst(3).elementsEqual(input.dropFirst(3)), "names stay")
        try hold(TrialRequest(request.encoded) == request, "it can be written and read again")
    }
}

/// One trial in the reply to `pingd.test`.
enum LinkTrialProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        guard let trial = LinkTrial(Array(input)) else { return }
        let tallies = [trial.small, trial.large, trial.segments]
        try hold(tallies.allSatisfy { (0...$0.sent).contains($0.lost) }, "what is lost was sent")
        try hold(LinkTrial(trial.encoded) == trial, "it can be written and read again")
        let isWell = trial.cause(probeTimeout: .milliseconds(500)) == nil
        try hold(!isWell || !trial.small.areAllLost, "a link that loses every ping is not well")
    }
}
