// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// A non-blocking UDP socket with its buffers, read and written in batches on one loop.
///
/// A node gossips over one, and `--discover` asks over others.
package final class DatagramSocket {
    /// Datagrams that one system call moves at most.
    package static let batch = 32
    /// Room for the largest datagram: UDP's length field allows 65,535 bytes.
    package static let largestDatagramBytes = 65_536

    package let address: SocketAddress
    private let descriptor: Descriptor
    private let memory: UnsafeMutableBufferPointer<UInt8>
    private let datagrams: UnsafeMutableBufferPointer<clinux_datagram>

    /// Binds a socket.
    ///
    /// With port 0 the system chooses one, which `address` has.
    ///
    /// The kernel is asked for `receiveBufferBytes`, halved until it grants them (protocol §5.6),
    /// and likewise for `sendBufferBytes`.
    ///
    /// If the socket `isShared`, other programs may listen at the address too, as all do that speak
    /// multicast DNS.
    package convenience init(
        bindingTo address: SocketAddress,
        receiveBufferBytes: Int = 2 * 1_024 * 1_024,
        sendBufferBytes: Int? = nil,
        isShared: Bool = false
    ) throws(Errno) {
        let descriptor = try Descriptor.socket(address.family, SOCK_DGRAM)
        if isShared { try descriptor.setOption(SOL_SOCKET, SO_REUSEADDR, to: 1) }
        try descriptor.restrictToIPv6(address)
        try descriptor.bind(address)
        descriptor.requestBuffer(SO_RCVBUF, bytes: receiveBufferBytes)
        if let sendBufferBytes { descriptor.requestBuffer(SO_SNDBUF, bytes: sendBufferBytes) }
        try self.init(descriptor)
    }

    /// Duplicates the passed descriptor `number`; the original stays open.
    package convenience init(sharing number: Int32) throws(Errno) {
        try self.init(try Descriptor.sharing(number))
    }

    private init(_ descriptor: consuming Descriptor) throws(Errno) {
        address = try descriptor.localAddress()
        self.descriptor = descriptor
        memory = .allocate(capacity: Self.batch * Self.largestDatagramBytes)
        datagrams = .allocate(capacity: Self.batch)
        datagrams.initialize(repeating: clinux_datagram())
    }

    deinit {
        memory.deallocate()
        datagrams.deinitialize()
        datagrams.deallocate()
    }

    /// The address of the socket `number`; throws unless that is a UDP socket with a port.
    static func address(ofPassed number: Int32) throws(Errno) -> SocketAddress {
        guard try Descriptor.option(SO_TYPE, of: number) == Int32(SOCK_DGRAM.rawValue),
            let address = SocketAddress(try SocketAddress.boundName(of: number).0),
            address.port != 0
        else { throw Errno(code: EINVAL) }
        return address
    }

    /// For `EventLoop.register`.
    package var number: Int32 { descriptor.number }

    /// Datagrams that the system has dropped because the receive buffer was full; 0 where it does
    /// not say.
    package var overruns: UInt32 {
        // Linux's SO_MEMINFO and SK_MEMINFO_DROPS, which Glibc does not have.
        let option = Int32(55)
        let drops = 8
        var statistics = [UInt32](repeating: 0, count: drops + 1)
        var length = socklen_t(statistics.count * MemoryLayout<UInt32>.size)
        let result = getsockopt(number, SOL_SOCKET, option, &statistics, &length)
        return result == 0 ? statistics[drops] : 0
    }

    /// Receives one batch, and calls `body` with each datagram and its source.
    ///
    /// The bytes are valid only during that call.
    ///
    /// - Returns: the number of datagrams; fewer than `batch` if the socket is empty.
    package func receive(
        _ body: (UnsafeRawBufferPointer, SocketAddress) -> Void
    ) throws(Errno) -> Int {
        guard let base = memory.baseAddress else { return 0 }
        for index in 0..<Self.batch {
            datagrams[index].bytes = base + index * Self.largestDatagramBytes
            datagrams[index].length = UInt32(Self.largestDatagramBytes)
        }
        let outcome = try transferCall {
            Int(clinux_receive(descriptor.number, datagrams.baseAddress, UInt32(Self.batch)))
        }
        guard case .bytes(let count) = outcome else { return 0 }
        for datagram in datagrams.prefix(count) {
            guard let source = SocketAddress(datagram.address) else { continue }
            body(UnsafeRawBufferPointer(start: datagram.bytes, count: Int(datagram.length)), source)
        }
        return count
    }

    /// The result of sending one datagram.
    package enum Sent: Equatable {
        case sent
        /// The socket's buffer was full.
        case dropped
        case failed(Errno)
    }

    /// Sends all `packets`, and calls `report` with the index and the result of each.
    package func send(
        _ packets: [(bytes: [UInt8], to: SocketAddress)],
        _ report: (Int, Sent) -> Void
    ) {
        var next = 0
        while next < packets.count {
            let count = min(Self.batch, packets.count - next)
            next += sendBatch(packets, from: next, count: count, report)
        }
    }

    /// Sends up to `count` packets.
    ///
    /// - Returns: the number of packets reported, at least one.
    private func sendBatch(
        _ packets: [(bytes: [UInt8], to: SocketAddress)],
        from start: Int,
        count: Int,
        _ report: (Int, Sent) -> Void
    ) -> Int {
        guard var free = memory.baseAddress else { return count }
        // The receive buffers have room for a batch, and are unused during a send.
        for index in 0..<count {
            let (bytes, address) = packets[start + index]
            let length = min(bytes.count, Self.largestDatagramBytes)
            bytes.withUnsafeBufferPointer { source in
                if let first = source.baseAddress { free.update(from: first, count: length) }
            }
            datagrams[index].bytes = free
            datagrams[index].length = UInt32(length)
            (datagrams[index].address, datagrams[index].address_length) = address.storage
            free += length
        }
        do throws(Errno) {
            let outcome = try transferCall {
                Int(clinux_send(descriptor.number, datagrams.baseAddress, UInt32(count)))
            }
            guard case .bytes(let sent) = outcome, sent > 0 else {
                for index in 0..<count { report(start + index, .dropped) }
                return count
            }
            for index in 0..<sent { report(start + index, .sent) }
            return sent
        } catch {
            // sendmmsg fails only if the first datagram does; the others have not been tried.
            report(start, .failed(error))
            return 1
        }
    }
}
