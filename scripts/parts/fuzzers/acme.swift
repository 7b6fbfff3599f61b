// SPDX-License-Identifier: Apache-2.0
// modules: TextForms JSONText GatewayAPI ACME
// properties: OrderProperties BrokenProperty
// longest: 4096

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try OrderProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
