// SPDX-License-Identifier: Apache-2.0
// modules: Determinism TextForms Wire JSONText GatewayAPI JobQueue
// properties: JobProperties BrokenProperty
// longest: 4096

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try JobProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
