-- SPDX-License-Identifier: Apache-2.0
-- For wrk: gives each request a URL of its own.
local count = 0

function request()
    count = count + 1
    return wrk.format("GET", wrk.path .. "/" .. count)
end
