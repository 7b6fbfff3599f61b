-- SPDX-License-Identifier: Apache-2.0
-- For wrk: every request sends one message to a member: MEMBER [KEY]. With the key ping, which
-- it has by default, it is one that pingd answers with another message.
function init(arguments)
    local member, key = arguments[1], arguments[2] or "ping"
    wrk.method = "POST"
    wrk.headers["Content-Type"] = "application/json"
    wrk.body = string.format('{"to":"%s","key":"%s","value":0}', member, key)
end
