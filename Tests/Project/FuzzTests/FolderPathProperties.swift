// SPDX-License-Identifier: Apache-2.0

// scripts/fuzz compiles the one file of it that is meant.
#if canImport(GatewayTraffic)
    @testable import GatewayTraffic
#endif

/// The path of a request to a folder: no spelling leads upwards, or to a hidden name.
enum FolderPathProperties {
    private static let slash = UInt8(ascii: "/")

    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let text = String(decoding: input, as: UTF8.self)
        guard let path = try? FolderPath(text) else { return }
        let names = path.bytes.split(separator: slash, omittingEmptySubsequences: false)
        let further: [FolderPath] = [path.page, path.index, path.index.page].compactMap(\.self)
        let searched = further.flatMap {
            $0.bytes.split(separator: slash, omittingEmptySubsequences: false)
        }
        try hold(
            further.allSatisfy { $0.bytes.starts(with: path.bytes) },
            "a further lookup only adds to the path"
        )
        for name in names + searched {
            try hold(!name.isEmpty && !name.contains(0), "the path is relative, and has no NUL")
            try hold(
                name.first != UInt8(ascii: ".") || name.elementsEqual(".well-known".utf8),
                "no name is hidden or leads upwards"
            )
        }
        try hold(path.bytes.count <= FolderPath.limitBytes + 11, "the limit is kept")
        let given: Int = text.utf8.split(separator: slash).count
        try hold(names.count == given + (path.isIndex ? 1 : 0), "only a slash parts two names")
        try checkSpellings(of: path, names, text)
    }

    private static func checkSpellings(
        of path: FolderPath,
        _ names: [ArraySlice<UInt8>],
        _ text: String
    ) throws(BrokenProperty) {
        guard path.bytes.count < FolderPath.limitBytes else { return }
        let escaped: [String] = names.map { name in
            name.map { ($0 < 16 ? "%0" : "%") + String($0, radix: 16) }.joined()
        }
        let again: FolderPath? = try? FolderPath("/" + escaped.joined(separator: "/"))
        try hold(again?.bytes == path.bytes, "the path is decoded exactly once")
        let location: String = FolderPath.withLastSlash(text)
        try hold(
            !location.utf8.starts(with: "//".utf8) && !location.utf8.contains(UInt8(ascii: "\\")),
            "a redirect stays at the host"
        )
        let index: [UInt8] = path.bytes + (path.isIndex ? "" : "/index.html").utf8
        try hold((try? FolderPath(location))?.bytes == index, "a redirect leads to the index")
    }
}
