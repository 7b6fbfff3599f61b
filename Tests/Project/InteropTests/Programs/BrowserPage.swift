// SPDX-License-Identifier: Apache-2.0

import Foundation
import Glibc
import TestSupport

/// One page in headless Chromium, driven over its DevTools protocol.
///
/// Orders and answers are JSON with a zero byte after each, on the descriptors 3 and 4 of the
/// browser; so nothing listens on a port.
final class BrowserPage {
    private let program: RunningProgram
    private let profile: URL
    private var orders = 0
    private var session: String?

    init() throws {
        profile = try Temporary.folder()
        let empty = try Temporary.emptyFile()
        let line = #"exec chromium "$@" 3<&0 4>&1 <\#(empty) >&2"#
        program = try TestProgram(installed: "sh").start(
            ["-c", line, "sh", "--remote-debugging-pipe", "--hide-scrollbars"]
                + Browser.arguments(profile.path),
            input: .open,
            name: "chromium",
            separator: 0
        )
        let made = try order("Target.createTarget", ["url": "about:blank"])
        let attached = try order(
            "Target.attachToTarget",
            ["targetId": made["targetId"] ?? "", "flatten": true]
        )
        session = attached["sessionId"] as? String
        for domain in ["Page", "Runtime", "Log", "Network", "Accessibility"] {
            try order("\(domain).enable")
        }
    }

    /// Ends the browser, as closing its last window would.
    func close() throws {
        program.send(signal: SIGTERM)
        _ = try program.waitForExit(within: .seconds(30))
    }

    /// Says something to the browser; its answer, when it is none of an error.
    @discardableResult
    func order(
        _ method: String,
        _ parameters: [String: Any] = [:]
    ) throws -> [String: Any] {
        orders += 1
        let number = orders
        var message: [String: Any] = ["id": number, "method": method, "params": parameters]
        message["sessionId"] = session
        let mark = program.output.lineCount
        program.write(Array(try JSONSerialization.data(withJSONObject: message)) + [0])
        let answer = try program.output.firstLine(
            "answer to \(method)",
            from: mark,
            within: .seconds(60)
        ) { text in Self.object(text, where: { $0["id"] as? Int == number }).map { _ in text } }
        let object = Self.object(answer) { _ in true } ?? [:]
        if let error = object["error"] {
            throw TestFailure("chromium refuses \(method): \(error)")
        }
        return object["result"] as? [String: Any] ?? [:]
    }

    private static func object(
        _ text: String,
        where isWanted: ([String: Any]) -> Bool
    ) -> [String: Any]? {
        let object = try? JSONSerialization.jsonObject(with: Data(text.utf8)) as? [String: Any]
        return object.flatMap { isWanted($0) ? $0 : nil }
    }

    /// What has happened since there were `mark` messages, the events of that name.
    func events(_ method: String, from mark: Int = 0) -> [[String: Any]] {
        program.output.lines(from: mark).compactMap { text in
            Self.object(text) { $0["method"] as? String == method }?["params"] as? [String: Any]
        }
    }

    /// How much the browser has said.
    var messages: Int { program.output.lineCount }

    /// The next event of that name after the first `mark` messages.
    func event(_ method: String, from mark: Int) throws -> [String: Any] {
        let text = try program.output.firstLine(method, from: mark, within: .seconds(20)) { text in
            Self.object(text, where: { $0["method"] as? String == method }).map { _ in text }
        }
        return Self.object(text) { _ in true }?["params"] as? [String: Any] ?? [:]
    }

    /// What the console shows as an error, and what a script threw.
    var complaints: [String] {
        let entries = events("Log.entryAdded").compactMap { $0["entry"] as? [String: Any] }
            .filter { $0["level"] as? String == "error" }
        let calls = events("Runtime.consoleAPICalled").filter {
            ["error", "warning", "assert"].contains($0["type"] as? String)
        }
        return (entries + calls + events("Runtime.exceptionThrown")).map { "\($0)" }
    }

    // MARK: The page

    func go(to url: String) throws { try order("Page.navigate", ["url": url]) }

    /// What an expression of JavaScript comes to.
    func value<Value: Decodable>(
        _ expression: String,
        as type: Value.Type = Value.self
    ) throws -> Value {
        let answer = try order(
            "Runtime.evaluate",
            ["expression": "JSON.stringify(\(expression))", "returnByValue": true]
        )
        guard answer["exceptionDetails"] == nil,
            let text = (answer["result"] as? [String: Any])?["value"] as? String
        else {
            throw TestFailure("\(expression) came to \(answer)")
        }
        return try JSONDecoder().decode(type, from: Data(text.utf8))
    }

    /// Does something that has no value.
    func run(_ statements: String) throws {
        _ = try holds("(() => { \(statements); return true; })()")
    }

    /// False if a navigation cuts the evaluation off, as it can during a reload.
    private func holds(_ expression: String) throws -> Bool {
        do {
            return try value("Boolean(\(expression))")
        } catch let error where "\(error)".contains("Inspected target navigated") {
            return false
        }
    }

    /// Waits until an expression of JavaScript is true.
    func waits(
        _ what: String,
        within limit: Duration = .seconds(20),
        until expression: String
    ) throws {
        try eventually("the page to show \(what)", within: limit) {
            try holds(expression)
        }
    }

    func text(of id: String) throws -> String {
        try value("document.getElementById('\(id)').textContent")
    }

    // MARK: Whoever looks at it

    func resize(_ width: Int, _ height: Int, isPhone: Bool = false) throws {
        try order(
            "Emulation.setDeviceMetricsOverride",
            ["width": width, "height": height, "deviceScaleFactor": 1, "mobile": isPhone]
        )
    }

    func prefer(_ features: [String: String]) throws {
        let list = features.map { ["name": $0.key, "value": $0.value] }
        try order("Emulation.setEmulatedMedia", ["features": list])
    }

    func press(_ key: String) throws {
        for type in ["keyDown", "keyUp"] {
            var event: [String: Any] = ["type": type, "key": key]
            if key == "Tab" { event["windowsVirtualKeyCode"] = 9 }
            if key.count == 1 && type == "keyDown" { event["text"] = key }
            try order("Input.dispatchKeyEvent", event)
        }
    }

    /// What the window shows.
    func picture(_ format: String = "png") throws -> Data {
        var parameters: [String: Any] = ["format": format]
        if format != "png" { parameters["quality"] = 88 }
        let answer = try order("Page.captureScreenshot", parameters)
        let text = answer["data"] as? String ?? ""
        return Data(base64Encoded: text) ?? Data()
    }
}

/// Headless Chromium, with a profile of its own that is gone afterwards.
///
/// The name `evil.example` leads to this machine, as a stranger's name server could make it.
enum Browser {
    /// Has it open `url` for the length of `body`.
    static func open(_ url: String, _ body: () throws -> Void) throws {
        let browser = try TestProgram(installed: "chromium").start(
            arguments(Temporary.path()) + [url]
        )
        try body()
        browser.send(signal: SIGTERM)
        try browser.waitForExit()
    }

    /// The page at `url` as the browser shows it, as HTML.
    static func text(of url: String) throws -> String {
        try TestProgram(installed: "chromium").run(
            arguments(Temporary.path()) + ["--dump-dom", url]
        ).output
    }

    static func arguments(_ profile: String) -> [String] {
        [
            "--headless", "--disable-gpu", "--no-first-run", "--disable-background-networking",
            "--user-data-dir=\(profile)", "--host-resolver-rules=MAP evil.example 127.0.0.1",
            // The browser's own sandbox does not start as root, nor in most containers; the pages
            // here are ours.
            "--no-sandbox", "--disable-dev-shm-usage",
        ]
    }
}
