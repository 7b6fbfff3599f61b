// SPDX-License-Identifier: Apache-2.0

import Glibc
import PrometheusText
import Reactor

/// What the system counts of this process; a figure is `nil` where `/proc` is missing.
struct ProcessStatistics: Sendable {
    /// User and system CPU time.
    let cpuSeconds: Double?
    let residentBytes: UInt64?
    let virtualBytes: UInt64?
    let openDescriptors: UInt64?
    let maximumDescriptors: UInt64?
    /// Since 1970.
    let startSeconds: Double?

    /// Writes the statistics under the names that all clients of Prometheus use.
    func write(to writer: inout ExpositionWriter) {
        writer.write(
            .counter("process_cpu_seconds", "User and system CPU time."),
            cpuSeconds
        )
        writer.write(
            .gauge("process_start_time_seconds", "Start time, in seconds since 1970."),
            startSeconds
        )
        for (name, help, value) in [
            ("resident_memory_bytes", "Resident memory.", residentBytes),
            ("virtual_memory_bytes", "Virtual memory.", virtualBytes),
            ("open_fds", "Open file descriptors.", openDescriptors),
            ("max_fds", "Limit of open file descriptors.", maximumDescriptors),
        ] {
            writer.write(.gauge("process_\(name)", help), value)
        }
    }

    static var now: ProcessStatistics {
        let memory = memory
        return ProcessStatistics(
            cpuSeconds: cpuTime,
            residentBytes: memory?.resident,
            virtualBytes: memory?.virtual,
            openDescriptors: descriptors,
            maximumDescriptors: UInt64(Descriptor.limit),
            startSeconds: start
        )
    }

    /// User and system time of all threads, in seconds.
    static var cpuTime: Double? { seconds(of: CLOCK_PROCESS_CPUTIME_ID) }

    /// Bytes that the process has mapped, and has in RAM; the kernel answers without a disk.
    static var memory: (virtual: UInt64, resident: UInt64)? {
        let pages = text(of: "/proc/self/statm").split(separator: " ").compactMap { UInt64($0) }
        guard pages.count > 2 else { return nil }
        return (pages[0] * pageBytes, pages[1] * pageBytes)
    }

    private static let pageBytes = UInt64(clamping: sysconf(Int32(_SC_PAGESIZE)))

    /// The present time minus the age of the process, which the kernel counts in ticks.
    private static let start: Double? = {
        // The program's name stands in parentheses and may hold spaces.
        let fields = text(of: "/proc/self/stat").split(separator: ")").last?.split(separator: " ")
        // The 22nd field of proc(5); the first field here is the third there, the state.
        guard let fields, fields.count > 19, let ticks = Double(fields[19]),
            let sinceBoot = seconds(of: CLOCK_BOOTTIME), let now = seconds(of: CLOCK_REALTIME)
        else { return nil }
        let perSecond = Double(max(1, sysconf(Int32(_SC_CLK_TCK))))
        return now - (sinceBoot - ticks / perSecond)
    }()

    /// Linux 6.2 and newer tell the number as the folder's size; older ones need a count.
    private static var descriptors: UInt64? {
        let path = "/proc/self/fd"
        var status = stat()
        if stat(path, &status) == 0, status.st_size > 0 { return UInt64(status.st_size) }
        // Without the descriptor that reads the folder.
        return (try? FolderListing.names(in: path)).map { UInt64($0.dropFirst().count) }
    }

    private static func seconds(of clock: clockid_t) -> Double? {
        SystemClock.nanoseconds(of: clock).map { Double($0) / 1e9 }
    }

    /// The first 4 KiB of a file of `/proc`, which is all that such a line has.
    private static func text(of path: String) -> String {
        let file = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return "" }
        defer { close(file) }
        return String(unsafeUninitializedCapacity: 4_096) { buffer in
            max(0, read(file, buffer.baseAddress, buffer.count))
        }
    }
}
