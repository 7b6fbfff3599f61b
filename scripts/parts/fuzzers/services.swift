// SPDX-License-Identifier: Apache-2.0
// modules: Determinism TextForms ServiceRouting
// properties: ServiceTagProperties BrokenProperty
// longest: 600

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try ServiceTagProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
