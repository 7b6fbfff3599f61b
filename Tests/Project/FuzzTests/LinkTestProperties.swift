// SPDX-License-Identifier: Apache-2.0

import LinkDiagnosis

/// The request of `pingd.test`.
enum LinkTestRequestProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        guard let request = LinkTestRequest(Array(input)) else { return }
        try hold(request.targets.count <= DoctorRun.targetLimit, "the targets are limited")
        let size = request.size
        try hold(size.spread > .zero && size.limit <= LinkTestSize.longest, "and so is the time")
        try hold(request.encoded.dropFirst(3).elementsEqual(input.dropFirst(3)), "names stay")
        try hold(LinkTestRequest(request.encoded) == request, "it can be written and read again")
    }
}

/// One link test in the reply to `pingd.test`.
enum LinkTestProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        guard let linkTest = LinkTest(Array(input)) else { return }
        let tallies = [linkTest.small, linkTest.large, linkTest.segments]
        try hold(tallies.allSatisfy { (0...$0.sent).contains($0.lost) }, "what is lost was sent")
        try hold(LinkTest(linkTest.encoded) == linkTest, "it can be written and read again")
        let isWell = linkTest.cause(probeTimeout: .milliseconds(500)) == nil
        try hold(!isWell || !linkTest.small.areAllLost, "a link that loses every ping is not well")
    }
}
