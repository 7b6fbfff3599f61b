// SPDX-License-Identifier: Apache-2.0

import Glibc

/// Reads the names in a folder, for targets that have no Foundation.
package enum FolderListing {
    /// Waits for the disk; the names have no order, and lack `.` and `..`.
    package static func names(in path: String, atMost limit: Int = .max) throws(Errno) -> [String] {
        guard let folder = opendir(path) else { throw .last }
        defer { closedir(folder) }
        var names: [String] = []
        while names.count < limit, let entry = readdir(folder) {
            // An entry ends with its name, so the whole of `d_name` may not be there to read.
            guard let start = entry.pointer(to: \.d_name) else { break }
            let name = String(cString: UnsafeRawPointer(start).assumingMemoryBound(to: CChar.self))
            if name != ".", name != ".." { names.append(name) }
        }
        return names
    }
}
