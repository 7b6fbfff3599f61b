// SPDX-License-Identifier: Apache-2.0

import Determinism
import HTTP1
import HTTPServer
import Reactor
package import ServiceRouting
import TextForms

/// Forward authentication (nginx's `auth_request`): the service that the key `auth` asks.
package struct LoginServer: Equatable, Sendable {
    package let service: ServiceName
    /// The path, perhaps with a query.
    let target: String

    /// Reads `SERVICE/PATH`; `nil` for any other form.
    package init?(_ text: String) {
        let name: String = text.part(before: "/")
        target = String(text.dropFirst(name.count))
        guard let service = ServiceName(name), Publication.isPlain(target.part(before: "?")),
            target.utf8.allSatisfy({ (0x21...0x7E).contains($0) && $0 != UInt8(ascii: "#") })
        else { return nil }
        self.service = service
    }

    var text: String { service.text + target }
}

/// The client of one question to a `LoginServer`; it collects the response, and judges it.
final class LoginQuestion: Client {
    enum Verdict: Sendable {
        /// With the fields of the server's response.
        case admitted(HeaderFields)
        /// The visitor gets this, such as the login page.
        case refused(Response)
        /// The server has failed, hangs, or has sent nonsense; with a sentence for the access log.
        case unknown(String)

        static let overdue = unknown("The login server has not responded in time.")
        fileprivate static let tooLarge = unknown("The login server has sent more than 1 MiB.")
        fileprivate static let failed = unknown(
            "The request to the login server has failed; pingctl status says why."
        )
        fileprivate static let broken = unknown("The login server has given no whole response.")
    }

    static let limits: String =
        "A login server must respond within 10 s, or a shorter proxy-timeout, with at most 1 MiB."

    private static let timeout: Duration = .seconds(10)
    /// After this time a question goes to another instance, if there is one.
    ///
    /// A check of the port does not notice an instance that is frozen.
    private static let moveTime: Duration = .seconds(3)
    /// Bytes of a login page.
    private static let bodyLimit: Int = 1 << 20

    let loop: EventLoop
    /// Of the `PendingLogin` that gets the verdict.
    private let address: LoopAddress
    /// `nil` once there is a verdict.
    private var exchange: IngressExchange?
    private var head: Head?
    private var body: [UInt8] = []
    private var timer: TimerID?

    init(on loop: EventLoop, for address: LoopAddress) {
        self.loop = loop
        self.address = address
    }

    /// A sticky question waits longer, since no other instance may know the visitor's session.
    func ask(through exchange: IngressExchange, isSticky: Bool) {
        self.exchange = exchange
        let first: Duration = isSticky ? Self.timeout : Self.moveTime
        timer = loop.schedule(at: loop.now + first) { [self] in
            timer = nil
            let hasMoved: Bool = self.exchange?.move(after: .uncertain) == true
            if self.exchange != nil { giveUp(after: Self.timeout - (hasMoved ? .zero : first)) }
        }
        exchange.begin(with: self)
        self.exchange?.clientEnded(trailers: HeaderFields())
    }

    private func giveUp(after time: Duration) {
        timer = loop.schedule(at: loop.now + time) { [self] in
            timer = nil
            // This counts against the instance.
            exchange?.clientIsOverdue()
            abandon(as: .overdue)
        }
    }

    private func abandon(as verdict: Verdict) {
        let open: IngressExchange? = exchange
        conclude(verdict)
        open?.clientLeft(ClientDeparture(.cancelled))
    }

    private func conclude(_ verdict: Verdict) {
        guard exchange.take() != nil else { return }
        timer.take().map(loop.cancel)
        PendingLogin.conclude(.server(verdict), at: address)
    }

    private var verdict: Verdict {
        guard let head else { return .broken }
        guard body.count <= Self.bodyLimit else { return .tooLarge }
        return switch head.status.code {
        case 200..<300: .admitted(head.fields)
        case 300..<500: .refused(Response(head.status, fields: head.fields, body: body))
        default: .unknown("The login server has returned \(head.status.code).")
        }
    }

    // MARK: The calls of the exchange

    func respond(_ head: Head, content: borrowing Span<UInt8>) {
        self.head = head
        if head.status.code >= 300 { body = Array(content) }
        conclude(verdict)
    }

    func begin(_ head: Head) -> Bool {
        self.head = head
        if !head.status.allowsContent { conclude(verdict) }
        return head.status.allowsContent
    }

    func write(_ content: borrowing Span<UInt8>) {
        guard body.count <= Self.bodyLimit else { return }
        body += Array(content)
        // A call must not call back.
        loop.atEndOfTurn { [self, count = content.count] in
            if body.count > Self.bodyLimit {
                abandon(as: .tooLarge)
            } else {
                exchange?.clientTook(count)
            }
        }
    }

    func end(trailers: HeaderFields) { conclude(verdict) }
    /// An error of this node.
    func respond(_ response: Response) {
        conclude(response.status.code == 504 ? .overdue : .failed)
    }
    func fail() { conclude(.broken) }
    /// The question offers no upgrade, so the exchange accepts none.
    func upgrade(_ head: Head, idle: Duration) {}
    func want(_ count: Int) {}
    func passed(_ count: Int) {}
    func flush() {}
}
