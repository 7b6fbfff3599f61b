// SPDX-License-Identifier: Apache-2.0

import Foundation
import GatewayAPI
import JSONText
import TestSupport
import Testing

/// The exact bytes of bodies: the order of fields, what is left out, and how numbers are rounded.
@Suite(.scoped) struct BodyBytesTests {
    private static let finding = """
        {"code":"c","severity":"s","member":"m","since":"t","summary":"é\\"\\n","advice":"a",\
        "evidence":["e","f"]}
        """
    private static let key = #"{"id":"k","primary":true,"bits":256}"#

    /// Each body with all its fields, and some without the optional ones.
    private static let bodies: [(type: any APIBody.Type, text: String)] = [
        (
            HistoryBody.self,
            """
            {"entries":[{"number":1,"at":"t","type":"y","member":"m","address":"a",\
            "incarnation":4294967295,"cause":"c","summary":"s","evidence":[{"at":"t","kind":"k",\
            "by":"b","result":"r","text":"x"},{"at":"t","kind":"k","text":"x"}]}],\
            "last":18446744073709551615}
            """
        ),
        (ForgetBody.self, #"{"name":"n","forgotten":["a","b"],"silent":[],"cancelled":[]}"#),
        (BroadcastResultBody.self, #"{"id":"i","bytes":0,"members":-1}"#),
        (
            CoordinatesBody.self,
            """
            {"self":"a","estimated":true,"members":[{"name":"a"},{"name":"b","rttMs":0.41,\
            "coordinate":{"vector":[-1.25e-05,0.0],"height":1e-05,"error":1.5,"adjustment":-0.1}}]}
            """
        ),
        (RoundTripBody.self, #"{"from":"a","to":"b","rttMs":7,"estimated":false,"at":"t"}"#),
        (
            ClusterKeysBody.self,
            """
            {"id":"i","complete":false,"members":[{"name":"a","status":"s","keys":[\(key)],\
            "saved":true,"reason":"r"},{"name":"b","status":"s"}],"dead":["d"],"left":[]}
            """
        ),
        (KeysBody.self, #"{"keys":[\#(key)],"saved":false}"#),
        (ProbesBody.self, #"{"probes":[{"number":1,"name":"n","at":"t","rttMs":0.001}],"last":1}"#),
        (EventResultBody.self, #"{"name":"n","bytes":1,"members":2,"time":3}"#),
        (
            QueryAnswerBody.self,
            #"{"from":"f","ms":1.5,"bytes":1,"text":"t","base64":"dA==","error":"e"}"#
        ),
        (QueryEndBody.self, #"{"silent":["a"]}"#),
        (
            SelfBody.self,
            """
            {"name":"n","version":"v","address":"a","bind":"b","http":"h","tls":true,\
            "uptimeSeconds":12.345,"incarnation":1,"healthScore":0,\
            "protocol":{"min":1,"max":5,"current":2},"delegate":{"min":0,"max":0,"current":0},\
            "ready":true,"joined":false,"leaving":false,"permissions":["read"],\
            "counters":{"a":5,"a-b":4,"b":3,"c":2,"d":1,"e":0},"queues":{}}
            """
        ),
        (
            JoinBody.self,
            #"{"joined":0,"failed":1,"results":[{"address":"a","status":"s","error":"e"}]}"#
        ),
        (LeaveBody.self, #"{"left":true,"told":false}"#),
        (
            StatusBody.self,
            """
            {"ok":false,"verdict":"wrong","unchecked":[],"unseen":[],\
            "at":"t","node":{"name":"n","version":"v","address":"a",\
            "uptimeSeconds":1,"healthScore":2,"ready":true},\
            "counts":{"alive":1,"suspect":2,"dead":3,"left":4},"findings":[\(finding)],\
            "promises":[]}
            """
        ),
        (
            DoctorBody.self,
            """
            {"ok":true,"verdict":"well","unchecked":[],"unseen":[],\
            "at":"t","asked":2,"answered":1,"silent":[{"member":"m","reason":"r"}],\
            "findings":[],"promises":[]}
            """
        ),
        (GapBody.self, #"{"reason":"r","first":1,"last":2,"undelivered":true,"from":"f"}"#),
        (GapBody.self, #"{"reason":"r"}"#),
        (AckResultBody.self, #"{"acknowledged":1,"unknown":[2,3]}"#),
        (ConsumersBody.self, #"{"consumers":[{"name":"n","next":1,"leased":2,"behind":3}]}"#),
        (
            DeadLettersBody.self,
            """
            {"letters":[{"number":1,"consumer":"c","attempts":2,"message":{"seq":3,\
            "receivedAt":"t","from":null,"via":"lane","bytes":0,"base64":""}}]}
            """
        ),
    ]

    private func text(_ body: some APIBody) -> String {
        var json = JSONWriter()
        body.write(to: &json)
        return String(decoding: json.bytes, as: UTF8.self)
    }

    @Test func `a body is written with the bytes that it was read from`() throws {
        for (type, expected) in Self.bodies {
            let body = try JSONDecoder().decode(type, from: Data(expected.utf8))
            let written = text(body)
            #expect(written == expected)
        }
    }

    @Test(arguments: [(0.0004, "0"), (1.2346, "1.235"), (-1, "0"), (.infinity, "0"), (.nan, "0")])
    func `a fraction is rounded to thousandths`(value: Double, expected: String) {
        #expect(text(QueryAnswerBody(from: "f", ms: value)) == #"{"from":"f","ms":\#(expected)}"#)
    }

    @Test func `a new body may have nested arrays, gaps and enums`() {
        enum Shape: Codable, Equatable {
            case circle(radius: Float)
        }
        struct Body: APIBody {
            var rows: [[Int8?]] = [[-1, nil], []]
            var shapes: [String: Shape] = ["b": .circle(radius: 0.5), "a": .circle(radius: 1)]
            var last = true
        }
        let expected = """
            {"rows":[[-1,null],[]],"shapes":{"a":{"circle":{"radius":1}},\
            "b":{"circle":{"radius":0.5}}},"last":true}
            """
        #expect(text(Body()) == expected)
    }
}
