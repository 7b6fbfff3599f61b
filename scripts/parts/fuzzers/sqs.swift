// SPDX-License-Identifier: Apache-2.0
// modules: TextForms Determinism JSONText Wire HTTP1 GatewayAPI JobQueue SQS
// properties: SQSProperties BrokenProperty
// longest: 2048

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try SQSProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
