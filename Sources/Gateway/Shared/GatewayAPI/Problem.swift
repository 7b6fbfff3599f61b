// SPDX-License-Identifier: Apache-2.0

package import JSONText

/// Every error of the API: `application/problem+json` (RFC 9457) with members of our own.
package struct ProblemBody: APIBody {
    /// Always `about:blank`: `code` says which problem it is (RFC 9457 §4.2.1).
    package var type = "about:blank"
    /// The phrase of the status.
    package var title: String
    package var status: Int
    /// What is wrong with this request, for people.
    package var detail: String
    /// Stable, kebab-case, for programs.
    package var code: String
    /// Whether the same request may succeed later.
    package var retryable: Bool
    /// The member of the body, or the parameter, that was refused.
    package var field: String?
    /// In a batch: the number of the line that was refused, from 1.
    package var line: Int?
    /// The limit that was exceeded, in bytes.
    package var limit: Int?
    /// With `metadata-too-large`: how many bytes the metadata would have had.
    package var bytes: Int?
    /// With `metadata-too-large`: for how many more bytes the present metadata leaves room.
    package var left: Int?
    /// The names that were refused.
    package var members: [String]?
    /// With `delivery-failed`: the message's id.
    package var id: String?
    /// With `delivery-failed`: the result of every copy.
    package var results: [RecipientResultBody]?
    /// For a batch: how many messages it has; with `idempotency-key-reused`, those of the first.
    package var messages: Int?
    /// With `join-failed`: the result of every address.
    package var addresses: [JoinResultBody]?

    package init(title: String, status: Int, detail: String, code: String, retryable: Bool) {
        self.title = title
        self.status = status
        self.detail = detail
        self.code = code
        self.retryable = retryable
    }

    /// Written by hand for speed: an overloaded node must refuse requests cheaply.
    package func write(to json: inout JSONWriter) {
        json.openObject()
        json.member("type", type)
        json.member("title", title)
        json.member("status", status)
        json.member("detail", detail)
        json.member("code", code)
        json.member("retryable", retryable)
        json.member("field", field)
        json.member("line", line)
        json.member("limit", limit)
        json.member("bytes", bytes)
        json.member("left", left)
        json.member("members", members)
        json.member("id", id)
        json.member("results", results)
        json.member("messages", messages)
        json.member("addresses", addresses)
        json.closeObject()
    }
}
