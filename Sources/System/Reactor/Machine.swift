// SPDX-License-Identifier: Apache-2.0

import CLinux
import Glibc

/// What this process may use of its machine.
package enum Machine {
    /// The least of the machine's memory, the limits of the process's cgroups, and `ulimit -d`.
    static var memoryBytes: Int {
        var data = rlimit()
        getrlimit(__rlimit_resource_t(RLIMIT_DATA.rawValue), &data)
        let machine: Int = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
        let limits: [Int] = groups(of: "memory").flatMap {
            numbers(in: $0 + "/memory.max") + numbers(in: $0 + "/memory.limit_in_bytes")
        }
        return limits.reduce(min(machine, Int(clamping: data.rlim_cur)), min)
    }

    /// The cores on which the process may run, or fewer by the quota of a cgroup, rounded up.
    package static let cores: Int = groups(of: "cpu").reduce(Int(clinux_cores())) { cores, group in
        let times: [Int] = ["max", "cfs_quota_us", "cfs_period_us"].flatMap {
            numbers(in: "\(group)/cpu.\($0)")
        }
        // Without a quota, the first is "max" or -1.
        guard times.count == 2, times[0] > 0, times[1] > 0 else { return cores }
        return min(cores, (times[0] + times[1] - 1) / times[1])
    }

    /// The folders of the process's cgroups and of those above them, in both versions (cgroups(7)).
    static func groups(
        of controller: Substring,
        in lines: [Substring] = lines(of: "/proc/self/cgroup")
    ) -> [String] {
        lines.flatMap { line -> [String] in
            let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
            guard parts.count == 3,
                parts[1].isEmpty || parts[1].split(separator: ",").contains(controller)
            else { return [] }
            let top: String = "/sys/fs/cgroup" + (parts[1].isEmpty ? "" : "/\(parts[1])")
            let names: [Substring] = parts[2].split(separator: "/")
            return (0...names.count).map { top + names.prefix($0).map { "/\($0)" }.joined() }
        }
    }

    private static func numbers(in path: String) -> [Int] {
        lines(of: path).flatMap { $0.split(separator: " ") }.compactMap { Int($0) }
    }

    static func lines(of path: String) -> [Substring] {
        let file: Int32 = open(path, O_RDONLY | O_CLOEXEC)
        guard file >= 0 else { return [] }
        defer { close(file) }
        let bytes = [UInt8](unsafeUninitializedCapacity: 4_096) { buffer, count in
            count = max(0, read(file, buffer.baseAddress, buffer.count))
        }
        return String(decoding: bytes, as: UTF8.self).split(separator: "\n")
    }
}
