// SPDX-License-Identifier: Apache-2.0
// modules: TextForms JSONText GatewayAPI
// properties: GlobProperties BrokenProperty
// longest: 400
// seconds: 2

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try GlobProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
