// SPDX-License-Identifier: Apache-2.0
// modules: TextForms Determinism JSONText Wire Serf
// sources: Inspection/State/ProtobufReader Inspection/State/ProgramState
// sources: Inspection/State/Ring Inspection/State/PartitionRing Inspection/State/Silence
// properties: StateProperties BrokenProperty

@_cdecl("LLVMFuzzerTestOneInput")
public func fuzz(_ start: UnsafeRawPointer, _ count: Int) -> CInt {
    do {
        try StateProperties.check(UnsafeRawBufferPointer(start: start, count: count))
        return 0
    } catch {
        fatalError("\(error)")
    }
}
