// SPDX-License-Identifier: Apache-2.0

import TLS

/// What one common name of a client's certificate says of the client's permissions.
///
/// The name is like a line in the file of tokens: the permissions follow the first space, as in
/// `grafana read`.
enum CommonName: Equatable {
    /// A name without a list.
    case plain
    case listing(Set<Permission>)
    /// The list has a mistake, or the name has a character that could be meant as its space.
    case unreadable

    init(_ name: String) {
        let space = UInt8(ascii: " ")
        let comma = UInt8(ascii: ",")
        guard let start = name.utf8.firstIndex(of: space) else {
            let isPlain: Bool =
                name != ClientCertificate.unreadableName
                && name.unicodeScalars.allSatisfy(Self.isVisible)
            self = isPlain ? .plain : .unreadable
            return
        }
        let words = name.utf8[start...].split { $0 == comma || $0 == space }
        let permissions: [Permission] = words.compactMap {
            Permission(rawValue: String(decoding: $0, as: UTF8.self))
        }
        self = permissions.count == words.count ? .listing(Set(permissions)) : .unreadable
    }

    private static func isVisible(_ scalar: Unicode.Scalar) -> Bool {
        guard !scalar.isASCII else { return (0x21...0x7E).contains(scalar.value) }
        let properties = scalar.properties
        return !properties.isWhitespace && !properties.isDefaultIgnorableCodePoint
            && properties.generalCategory != .control && properties.generalCategory != .format
    }
}

extension Permission {
    /// What a certificate with these common names permits its holder.
    ///
    /// Directories put folders before the holder's name, as in `CN=Service Accounts, CN=web read`,
    /// but some authorities write a subject in reverse. So every list limits the holder. An
    /// unreadable name may be a mistyped list, and permits nothing unless the last name has a list.
    static func granted(to names: [String]) -> Set<Permission> {
        let names: [CommonName] = names.map { CommonName($0) }
        let endsWithList: Bool = if case .listing? = names.last { true } else { false }
        guard endsWithList || !names.contains(.unreadable) else { return [] }
        var granted = Set(allCases)
        for case .listing(let permissions) in names { granted.formIntersection(permissions) }
        return granted
    }
}
