// SPDX-License-Identifier: Apache-2.0
// modules: TextForms Determinism HTTP1
// properties: ChunkedProperties HTTPProperties HTTPDriver HTTPResponses BrokenProperty Choices
// longest: 1024

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try ChunkedProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
