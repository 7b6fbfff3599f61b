// SPDX-License-Identifier: Apache-2.0
// modules: TextForms Determinism JSONText Wire Serf
// properties: FilterProperties BrokenProperty
// longest: 4096
// seconds: 2

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try FilterProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
