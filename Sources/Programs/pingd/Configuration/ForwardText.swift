// SPDX-License-Identifier: Apache-2.0

import Gateway
import GatewayTraffic
import Memberlist
import Reactor
import ServiceRouting
import TextForms

/// Reads `--forward`.
enum ForwardText {
    /// Forwards of one node.
    private static let limit: Int = 1_000

    static let kind: SettingKind<[Forward]> =
        .map("addr:port=name", like: example, commas: .inTexts, forwards)
    private static let example: String = "127.0.0.1:5432=db"

    private static func forwards(_ node: SettingNode) throws(SettingError) -> [Forward] {
        var seen: Set<SocketAddress> = []
        return try node.pairs { place, name throws(SettingError) in
            let standard = AddressText(address: "127.0.0.1", port: 0)
            guard let service = ServiceName(name),
                let given = try? AddressText(place, standard: standard),
                given.port != 0 || place.hasSuffix(":0"),
                let address = SocketAddress(literal: given.address, port: given.port)
            else { throw .invalid("\(place)=\(name)", like: example) }
            guard seen.insert(address).inserted else { throw .twice("\(address)") }
            guard seen.count <= limit else {
                throw SettingError("there are too many", nextStep: "the limit is \(limit) forwards")
            }
            return Forward(address, to: service)
        }
    }
}

extension Configuration {
    /// Why the forwards do not fit the other settings; `nil` if they do.
    var forwardMistake: String? {
        guard !forwards.isEmpty else { return nil }
        guard node.lanes else { return "connections travel over lanes; leave out --no-lanes" }
        for forward in forwards {
            let address = AddressText(forward.address)
            guard forward.address.isLoopback || isForwardInsecure else {
                return "every machine that reaches \(address) could use \(forward.service) "
                    + "without a token; listen on 127.0.0.1, or add --forward-insecure"
            }
            if address.port != 0, address == bind || .tcp(address) == http {
                return "\(address) is already an address of this node; use another port"
            }
            if services.instance(at: forward) != nil {
                return "\(address) is the address of \(forward.service) itself; use another port"
            }
        }
        return nil
    }

    /// Throws what `prepareForwards` would, except for the addresses that `isOwn` accepts.
    func checkForwards(except isOwn: (SocketAddress) -> Bool) throws(StartFailure) {
        for address in forwards.map(\.address) {
            guard let code = ListenCheck.failure(AddressText(address)), !isOwn(address) else {
                continue
            }
            throw StartFailure(ofForwardAt: address, Errno(code: code))
        }
    }

    /// Binds the addresses of new forwards; the returned function makes them serve.
    func prepareForwards(at gateway: Gateway) throws(StartFailure) -> () -> Void {
        do { return try gateway.traffic?.prepare(forwards) ?? {} } catch {
            throw StartFailure(ofForwardAt: error.address, error.cause)
        }
    }
}

extension AddressText {
    init(_ address: SocketAddress) {
        self.init(address: address.host, port: address.port)
    }
}

extension StartFailure {
    fileprivate init(ofForwardAt address: SocketAddress, _ error: Errno) {
        self.init(cannot: "listen on \(address)", error, flag: "--forward")
    }
}
