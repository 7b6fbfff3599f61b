// SPDX-License-Identifier: Apache-2.0

import GatewayCluster
import GatewayRequests
import GatewayTraffic
import HTTPServer
import Memberlist
import TextForms

/// Where clients reach the applications beside members (`--proxy-listen`).
///
/// The scripts of a page may do with its origin what the browser's user may. An application that
/// shares the origin of the API could read the dashboard's token, and use the API. So applications
/// can have another origin: a listener or a host name that serves nothing else.
extension NodeFeatures {
    /// The route for the listener of the API.
    var proxyRoute: ProxyRoute {
        switch settings.proxyPlace {
        case .api: proxyRoute(for: .all)
        case .host(let name): proxyRoute(for: .host(HostName.canonical(name)))
        case .listener(let listener): proxyRoute(for: .elsewhere("\(listener)"))
        }
    }

    /// Everything that the listener for applications serves.
    var proxyRoutes: Router {
        var routes: Router = proxyAdmission.makeRouter()
        proxyRoute(for: .all).add(to: &routes, hosts: proxyAdmission)
        return routes
    }

    private func proxyRoute(for scope: ProxyRoute.Scope) -> ProxyRoute {
        ProxyRoute(
            scope: scope,
            proxy: requests,
            heads: ProxyHead(name: access.roster.localName),
            takesTokens: admission.takesTokens
        )
    }
}
