// SPDX-License-Identifier: Apache-2.0

import Foundation
import TestSupport
import Testing

extension RealPrograms {
    /// Clients of other languages, and a browser, at a node that speaks TLS.
    @Suite struct TLSClientTests {
        /// A node that admits only clients with a certificate, and the files of both.
        private struct Guarded {
            let folder: String
            let url: String

            init(asksForCertificates: Bool) throws {
                folder = try Temporary.folder().path
                let made = try TestProgram("pingctl").run(
                    [
                        "tls", "init", "node1", "--client", "admin", "--folder", folder,
                    ]
                )
                try #require(made.status == 0, "\(made.errors)")
                let authority =
                    asksForCertificates ? ["--http-tls-client-ca", folder + "/ca.pem"] : []
                let node = try NodeProcess(
                    "node1",
                    ["--http-tls-cert", folder + "/node1.pem"] + authority
                )
                url = "https://localhost:\(node.httpPort)"
            }
        }

        /// Programs that print the members; they are given the URL and the folder of the files.
        private static let programs: [(name: String, arguments: [String])] = [
            (
                "curl",
                [
                    "-c", #"curl -sS --cacert "$1/ca.pem" --cert "$1/admin.pem" "$0/members""#,
                ]
            ),
            (
                "python3",
                [
                    "-c",
                    """
                    import ssl, sys, urllib.request
                    url, folder = sys.argv[1:]
                    context = ssl.create_default_context(cafile=folder + "/ca.pem")
                    context.load_cert_chain(folder + "/admin.pem")
                    print(urllib.request.urlopen(url + "/members", context=context).read().decode())
                    """,
                ]
            ),
            (
                "node",
                [
                    "-e",
                    """
                    const [url, folder] = process.argv.slice(1);
                    const read = name => require("fs").readFileSync(`${folder}/${name}.pem`);
                    const [ca, own] = [read("ca"), read("admin")];
                    require("https").get(`${url}/members`, { ca, cert: own, key: own },
                      answer => answer.pipe(process.stdout));
                    """,
                ]
            ),
        ]

        @Test(arguments: programs.indices.filter { TestRun.has(programs[$0].name) })
        func `a client of another language is served over TLS`(index: Int) throws {
            let program = Self.programs[index]
            let node = try Guarded(asksForCertificates: true)
            let shell = program.name == "curl" ? "sh" : program.name
            let answer = try TestProgram(installed: shell).run(
                program.arguments + [node.url, node.folder]
            )
            #expect(answer.output.contains(#""name":"node1""#), "\(answer.errors)")
        }

        @Test(.enabled(if: TestRun.has("go")))
        func `a client in Go is served over TLS`() throws {
            let node = try Guarded(asksForCertificates: true)
            let source = node.folder + "/client.go"
            try Self.goClient.write(toFile: source, atomically: true, encoding: .utf8)
            let answer = try TestProgram(installed: "env").run(
                [
                    "HOME=\(node.folder)", "GO111MODULE=off", "go", "run", source, node.url,
                    node.folder,
                ],
                within: .seconds(120)
            )
            #expect(answer.output.contains(#""name":"node1""#), "\(answer.errors)")
        }

        @Test(.enabled(if: TestRun.has("javac")))
        func `a client in Java is served over TLS`() throws {
            let node = try Guarded(asksForCertificates: true)
            let source = node.folder + "/Client.java"
            try Self.javaClient.write(toFile: source, atomically: true, encoding: .utf8)
            let (own, store) = (node.folder + "/admin.pem", node.folder + "/admin.p12")
            let converted = try TestProgram(installed: "openssl").run(
                [
                    "pkcs12", "-export", "-in", own, "-out", store, "-passout", "pass:pingd",
                ]
            )
            #expect(converted.status == 0, "\(converted.errors)")
            let answer = try TestProgram(installed: "java").run(
                [source, node.url, node.folder],
                within: .seconds(120)
            )
            #expect(answer.output.contains(#""name":"node1""#), "\(answer.errors)")
        }

        @Test(.enabled(if: TestRun.has("chromium")))
        func `the dashboard shows the members over TLS`() throws {
            let node = try Guarded(asksForCertificates: false)
            let page = try BrowserPage()
            // The browser has a store of CAs of its own.
            try page.order("Security.setIgnoreCertificateErrors", ["ignore": true])
            try page.go(to: node.url)
            try page.waits(
                "the node",
                until: "document.body && document.body.textContent.includes('node1')"
            )
            #expect(try page.value("location.protocol") == "https:")
            try page.close()
        }

        private static let javaClient = """
            import java.io.*;
            import java.net.URI;
            import java.net.http.*;
            import java.security.KeyStore;
            import java.security.cert.CertificateFactory;
            import javax.net.ssl.*;

            class Client {
                public static void main(String[] arguments) throws Exception {
                    var url = arguments[0] + "/members";
                    var folder = arguments[1];
                    var password = "pingd".toCharArray();
                    var store = KeyStore.getInstance(new File(folder, "admin.p12"), password);
                    var own = KeyManagerFactory.getInstance("PKIX");
                    own.init(store, password);
                    var roots = KeyStore.getInstance("PKCS12");
                    roots.load(null, null);
                    try (var file = new FileInputStream(new File(folder, "ca.pem"))) {
                        var factory = CertificateFactory.getInstance("X.509");
                        roots.setCertificateEntry("ca", factory.generateCertificate(file));
                    }
                    var trust = TrustManagerFactory.getInstance("PKIX");
                    trust.init(roots);
                    var context = SSLContext.getInstance("TLS");
                    context.init(own.getKeyManagers(), trust.getTrustManagers(), null);
                    var client = HttpClient.newBuilder().sslContext(context).build();
                    var request = HttpRequest.newBuilder(URI.create(url)).build();
                    var answer = client.send(request, HttpResponse.BodyHandlers.ofString());
                    System.out.println(answer.body());
                }
            }
            """

        private static let goClient = """
            package main

            import (
                "crypto/tls"
                "crypto/x509"
                "fmt"
                "io"
                "net/http"
                "os"
            )

            func must[T any](value T, err error) T {
                if err != nil {
                    panic(err)
                }
                return value
            }

            func main() {
                url, folder := os.Args[1], os.Args[2]
                roots := x509.NewCertPool()
                roots.AppendCertsFromPEM(must(os.ReadFile(folder + "/ca.pem")))
                own := must(tls.LoadX509KeyPair(folder+"/admin.pem", folder+"/admin.pem"))
                settings := &tls.Config{RootCAs: roots, Certificates: []tls.Certificate{own}}
                client := &http.Client{Transport: &http.Transport{TLSClientConfig: settings}}
                answer := must(client.Get(url + "/members"))
                fmt.Println(string(must(io.ReadAll(answer.Body))))
            }
            """
    }
}
