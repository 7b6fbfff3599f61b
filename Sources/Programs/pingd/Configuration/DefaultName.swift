// SPDX-License-Identifier: Apache-2.0

import Journal

/// The name of a node that is given none.
enum DefaultName {
    /// Returns the host's name, unless Docker has made that up.
    ///
    /// Each new container has another such name, and would be another member. So it keeps the one
    /// that its volume's journal has.
    static func at(host: String?, _ given: GivenSettings) -> String? {
        guard given["name"] == nil, let host, isContainerID(host),
            let directory = given["data-dir"]?.text,
            let former = JournalOwner.name(in: directory), isContainerID(former)
        else { return host }
        return former
    }

    private static func isContainerID(_ name: String) -> Bool {
        name.utf8.count == 12 && name.allSatisfy("0123456789abcdef".contains)
    }
}
