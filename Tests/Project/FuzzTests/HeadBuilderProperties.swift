// SPDX-License-Identifier: Apache-2.0

import HTTP1

/// The decoded fields of a stream of HTTP/2: names and values in turn, with a zero byte between.
enum HeadBuilderProperties {
    /// Throws what does not hold for this input.
    static func check(_ input: UnsafeRawBufferPointer) throws(BrokenProperty) {
        let parts: [[UInt8]] = input.split(separator: 0, omittingEmptySubsequences: false).map(
            Array.init
        )
        let fields = stride(from: 1, to: parts.count, by: 2).map {
            (name: parts[$0 - 1], value: parts[$0])
        }
        var limits = HTTPLimits()
        (limits.fields, limits.fieldBytes, limits.requestLineBytes) = (8, 200, 100)
        var block = HeadBuilder(within: HeadLimits(limits))
        for field in fields {
            guard block.add(field.name.span, field.value.span) else { return }
        }
        try hold(
            block.trailers?.count ?? 0 <= fields.count,
            "no trailer is made up"
        )
        for hasBody in [false, true] {
            var block = block
            guard let head = try? block.head(hasBody: hasBody) else { continue }
            try check(head, of: fields, limits)
        }
    }

    private static func check(
        _ head: Head,
        of fields: [(name: [UInt8], value: [UInt8])],
        _ limits: HTTPLimits
    )
        throws(BrokenProperty)
    {
        func values(_ name: String) -> [String] {
            fields.filter { $0.name == Array(name.utf8) }.map {
                String(decoding: $0.value, as: UTF8.self)
            }
        }
        let names = Set(fields.map { String(decoding: $0.name, as: UTF8.self) })
        try hold(head.fields.count <= limits.fields, "the limit holds")
        try hold(head.method.name == values(":method").last, "the method stays")
        try hold(
            head.path + (head.query.map { "?" + $0 } ?? "") == values(":path").last,
            "the target stays"
        )
        for host in values(":authority") + values("host") {
            try hold(
                host.lowercased().filter { !$0.isWhitespace } == head.fields[.host]?.lowercased(),
                "there is one host"
            )
        }
        for (name, _) in head.fields {
            try hold(
                names.contains(name) || ["host", "transfer-encoding"].contains(name),
                "no field is made up"
            )
        }
    }
}
