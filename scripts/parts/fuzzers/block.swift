// SPDX-License-Identifier: Apache-2.0
// modules: TextForms Determinism HTTP1
// properties: HeadBuilderProperties BrokenProperty
// longest: 700

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try HeadBuilderProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
