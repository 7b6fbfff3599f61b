// SPDX-License-Identifier: Apache-2.0

/// What a member sends on request, and announces by a digest in one of its tags.
package protocol TaggedDocument: Sendable {
    associatedtype Tag: Hashable & Sendable

    /// The tag that this content makes; `nil` if there is nothing to announce.
    var tag: Tag? { get }
}

/// Keeps the documents that members have sent, also when those members no longer answer.
///
/// A document is filed under the tag that it makes, not under the one that gossip had. After a
/// change, gossip lags behind, and the new content would pass for the old.
package struct TaggedDocuments<Document: TaggedDocument>: Sendable {
    package private(set) var byTag: [Document.Tag: Document] = [:]

    package init() {}

    package mutating func add(_ document: Document) {
        if let tag = document.tag { byTag[tag] = document }
    }

    /// Drops the documents that no member announces any more.
    package mutating func keep(only announced: Set<Document.Tag>) {
        byTag = byTag.filter { announced.contains($0.key) }
    }
}
