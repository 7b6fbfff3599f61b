// SPDX-License-Identifier: Apache-2.0
// modules: TextForms JSONText
// properties: JSONLinesProperties BrokenProperty
// longest: 512

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try JSONLinesProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
