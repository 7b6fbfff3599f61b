// SPDX-License-Identifier: Apache-2.0

import HTTP1
import HTTPClient

/// Decides which file of a folder answers a request, by the conventions of static hosts.
///
/// Loops and disk threads make the same search, each with its own way to look a path up.
struct FolderSearch: Sendable {
    /// Why a file is sent.
    enum Role: Sendable {
        case asked
        case fallback
        /// The content of a 404.
        case errorPage
    }

    enum Outcome: Sendable {
        case file(FoundFile, FolderPath, Role)
        /// The path names a folder, and lacks the last slash.
        case redirect
        case status(HTTPStatus)
        /// Another instance may have more luck.
        case failed(UpstreamError)

        /// The same for a path that must name a file.
        fileprivate var ofFile: Outcome { if case .redirect = self { .missing } else { self } }
        fileprivate var isMissing: Bool {
            if case .status(.notFound) = self { true } else { false }
        }

        static var missing: Outcome { .status(.notFound) }
    }

    private static let errorPage: FolderPath? = try? FolderPath("/404.html")

    private let request: Head
    private let path: Result<FolderPath, FolderPath.Refusal>

    init(_ request: Head) {
        self.request = request
        path = Result { () throws(FolderPath.Refusal) in try FolderPath(request.path) }
    }

    /// Returns `nil` as soon as `look` does; that gives `redirect` for any folder.
    func outcome(fallback: FolderPath?, mayWait: Bool, by look: (FolderPath) -> Outcome?)
        -> Outcome?
    {
        let plain: Outcome? = plainOutcome(fallback: fallback, by: look)
        guard case .file(let file, let path, let role) = plain, role != .errorPage,
            let coding = FileCoding(request.fields)
        else { return plain }
        return coding.encode(file, at: path, mayWait: mayWait, by: look).map {
            .file($0, path, role)
        }
    }

    private func plainOutcome(fallback: FolderPath?, by look: (FolderPath) -> Outcome?) -> Outcome?
    {
        var own: Outcome = path == .failure(.malformed) ? .status(.badRequest) : .missing
        if case .success(let path) = path {
            guard let found = find(path, by: look) else { return nil }
            guard found.isMissing else { return found }
        }
        guard isForPage, let substitute = fallback ?? (own.isMissing ? Self.errorPage : nil) else {
            return own
        }
        guard let found = look(substitute)?.ofFile else { return nil }
        if case .file(let file, _, _) = found {
            own = .file(file, substitute, fallback == nil ? .errorPage : .fallback)
        } else if fallback != nil {
            own = found
        }
        return own
    }

    private func find(_ path: FolderPath, by look: (FolderPath) -> Outcome?) -> Outcome? {
        guard let found = look(path) else { return nil }
        if case .redirect = found, !path.isIndex {
            guard let index = look(path.index)?.ofFile else { return nil }
            if !index.isMissing { return .redirect }
        }
        guard found.ofFile.isMissing, let page = path.page else { return found.ofFile }
        return look(page)?.ofFile
    }

    /// Whether the request is for a page, and not for a script or a picture.
    private var isForPage: Bool {
        let path: FolderPath? = try? path.get()
        guard path?.isWellKnown != true else { return false }
        if request.fields.elements(of: .accept).contains(where: { $0.hasPrefix("text/html") }) {
            return true
        }
        let destination: String = request.fields[.secFetchDest] ?? "empty"
        guard let path, path.isIndex || path.suffix == nil else { return destination == "document" }
        return ["empty", "document"].contains(destination)
    }
}
