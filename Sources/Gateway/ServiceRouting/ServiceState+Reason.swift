// SPDX-License-Identifier: Apache-2.0

/// Puts the state of an application into words.
extension ServiceState {
    /// Why the instance gets no requests; `nil` if it is healthy.
    package var reason: String? {
        switch self {
        case .healthy: nil
        case .starting: "No check has passed yet."
        case .draining: "The instance was taken out."
        case .unknown: "The member announces a state that this pingd does not know."
        case .failing(.refused): "The application does not accept connections."
        case .failing(.timeout): "The application does not answer its check in time."
        case .failing(.busy): "The application has open requests, and its check times out."
        case .failing(.command): "The command of the check fails."
        case .failing(.status(let code)): "The check gets the status \(code)."
        case .failing(.broken): "The check gets no complete HTTP response."
        }
    }
}
