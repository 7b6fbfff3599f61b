// SPDX-License-Identifier: Apache-2.0

import Glibc
import Terminal

/// Remembers that a file has changed and its command has not succeeded since, over a restart too.
///
/// The note is an empty file beside it. Its name begins with a full stop, so that a program that
/// reads `conf.d/*` skips it.
struct OwedCommand {
    private let folder: String
    private let note: String

    init(for path: String) {
        let (folder, name) = OutputFile.split(path)
        self.folder = folder
        note = folder + "." + name + ".pending"
    }

    /// Whether an earlier process has left the command undone, or could not have noted that.
    var mayBeLeft: Bool { access(note, F_OK) == 0 || access(folder, W_OK) != 0 }

    /// Writes the note to the disk; call it before the file changes.
    func record() throws(PingctlError) {
        guard !mayBeLeft else { return }
        let descriptor = open(note, O_WRONLY | O_CREAT | O_NOFOLLOW | O_CLOEXEC, 0o600)
        guard descriptor >= 0 else { throw .unwritableFile(path: note, errno: errno) }
        close(descriptor)
        OutputFile.syncFolder(of: note)
    }

    /// Removes the note; if a crash brings it back, the command runs once more.
    func clear() { unlink(note) }
}
