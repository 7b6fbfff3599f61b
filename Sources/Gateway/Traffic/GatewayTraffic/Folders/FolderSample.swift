// SPDX-License-Identifier: Apache-2.0

import Reactor

/// Tells from a few files whether a folder has anything to serve.
///
/// A release that was copied with a strict umask gives 403 to every visitor. A single private file
/// may be meant, so only the top's `index.html` decides alone.
enum FolderSample {
    /// Files may be readable.
    case usable
    case empty
    /// This file may not be read, and none was found that may.
    case denied(String)

    private static let index: String = "index.html"
    private static let namesOfFolder: Int = 32
    private static let lookupLimit: Int = 256

    /// Waits for the disk.
    init(of root: FolderRoot) throws(Errno) {
        let top: [String] = try root.names(in: "", atMost: Self.namesOfFolder)
        self = top.isEmpty ? .empty : Self.search([Self.index] + top, in: root)
    }

    private static func search(_ first: [String], in root: FolderRoot) -> FolderSample {
        var waiting: ArraySlice<String> = first[...]
        var result: FolderSample = .usable
        for _ in 0..<lookupLimit {
            guard let path = waiting.popFirst() else { return result }
            do throws(Errno) {
                switch try root.find(Array(path.utf8)) {
                case .file: return .usable
                case .missing: continue
                case .folder: break
                }
                // A folder that may not be listed may still be entered.
                let names: [String] = (try? root.names(in: path, atMost: namesOfFolder)) ?? [index]
                waiting += names.map { "\(path)/\($0)" }
            } catch {
                guard error == .permissionDenied, case .usable = result else { continue }
                result = .denied(path)
                if path == index { return result }
            }
        }
        return .usable
    }
}
