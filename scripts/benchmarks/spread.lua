-- SPDX-License-Identifier: Apache-2.0
-- For wrk: asks the applications beside four members, each request one at random.
local requests = {}

function init()
    for i = 1, 4 do requests[i] = wrk.format("GET", "/proxy/back" .. i .. "/small") end
end

function request()
    return requests[math.random(4)]
end
