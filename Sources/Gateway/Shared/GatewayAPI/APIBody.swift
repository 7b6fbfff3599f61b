// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// A JSON body of the API: the API server writes it, and pingctl decodes the same type.
///
/// A body needs only its properties. They are written in the order of their declaration, without
/// those that are `nil`, with a `Double` rounded to thousandths and a dictionary sorted by key.
package protocol APIBody: Codable, Equatable, Sendable {
    /// Writes the body; implement it only for other bytes, or where `BodyEncoder` is too slow.
    func write(to json: inout JSONWriter)
}

extension APIBody {
    package func write(to json: inout JSONWriter) { BodyEncoder.write(self, to: &json) }
}

extension Array: APIBody where Element: APIBody {}

/// Bodies within a body; `nil` leaves the member out.
extension JSONWriter {
    mutating func member(_ name: StaticString, _ body: (some APIBody)?) {
        guard let body else { return }
        key(name)
        body.write(to: &self)
    }

    mutating func member(_ name: StaticString, _ bodies: [some APIBody]?) {
        guard let bodies else { return }
        key(name)
        openArray()
        for body in bodies { body.write(to: &self) }
        closeArray()
    }
}
