// SPDX-License-Identifier: Apache-2.0

import MemberTraits
import Messaging
import TextForms

/// What the tags of members mean for the promises.
extension MemberFacts {
    /// Whether the member ends or has ended without being retired.
    ///
    /// A member of another program counts too, since its group may miss it.
    var isStopped: Bool {
        state == .left ? !tags.isRetired : state == .alive && tags.ending == .stop
    }

    /// Whether the member is alive, and does not end.
    var isServing: Bool { state == .alive && tags.ending == nil }
    /// Whether the member has stopped or died, or is retired and may not have been replaced.
    var isAbsent: Bool { isStopped || isUnreplaced || state == .dead && !tags.isRetired }
    var isFailing: Bool { state == .dead || state == .suspect }
}

extension MemberIndex {
    var promise: PromiseCheck {
        let failing: [String] = notable.filter(\.isFailing).map(\.name)
        guard failing.isEmpty else {
            let verb: String = failing.count == 1 ? "does" : "do"
            return PromiseCheck(.members, nil, .fails, "\(failing.inWords) \(verb) not respond.")
        }
        let alive: String = counted(aliveCount, "member is", "members are")
        return PromiseCheck(.members, nil, .holds, "\(alive) alive, and none has failed.")
    }

    /// What a look from outside cannot check, a sentence at most.
    var unseenWork: [String] {
        guard first(where: { $0.tags.isGateway || $0.tags.hasDisk }) != nil else { return [] }
        return ["Sites and queues, beyond what the members' tags say; pingctl status checks them."]
    }

    /// What the tags show of troubles that only a member can ask about, a sentence each.
    ///
    /// Without these, a look from outside would be "well" while `status` is not.
    var announcedTroubles: [String] {
        let troubled: [String] =
            notable.filter { $0.state == .alive && $0.tags.hasFindings }.map(\.name)
        let stopped: [String] = notable.filter { $0.tags.hasStoppedJobs }.map(\.name)
        let advice: String = "pingctl status at a member says more."
        return [
            troubled.isEmpty
                ? nil : "The tags of \(troubled.inWords) announce a trouble; \(advice)",
            stopped.isEmpty ? nil : "The jobs at \(stopped.inWords) are not served; \(advice)",
        ].compactMap(\.self)
    }
}
