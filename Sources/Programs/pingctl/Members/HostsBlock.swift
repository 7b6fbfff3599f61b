// SPDX-License-Identifier: Apache-2.0

import TextForms

/// The lines of a hosts file that belong to pingctl; all others stay as they are.
enum HostsBlock {
    private static let begin = "# BEGIN pingctl members"
    private static let end = "# END pingctl members"

    /// Puts the lines into the place of the last block, or behind everything.
    ///
    /// Earlier blocks are removed: the first line with a name counts, and theirs are old. The block
    /// gets the line ends of the file's first line.
    static func put(_ lines: String, into file: [UInt8]) -> [UInt8] {
        var rows = file.split(separator: 0x0A, omittingEmptySubsequences: false).map(Array.init)
        if rows.last == [] { rows.removeLast() }
        let carriageReturn: [UInt8] = rows.first?.last == 0x0D ? [0x0D] : []
        var kept: [[UInt8]] = []
        var opened: Int? = nil
        var place: Int? = nil
        for row in rows {
            let text = row.trimmed
            // The nearest beginning: what a person has put behind a mark without an end stays.
            if text.elementsEqual(begin.utf8) { opened = kept.count }
            if let start = opened, text.elementsEqual(end.utf8) {
                kept.removeSubrange(start...)
                opened = nil
                place = start
            } else {
                kept.append(row)
            }
        }
        let block = "\(begin)\n\(lines)\(end)".utf8.split(separator: 0x0A)
        kept.insert(contentsOf: block.map { Array($0) + carriageReturn }, at: place ?? kept.count)
        return kept.flatMap { $0 + [0x0A] }
    }
}
