# SPDX-License-Identifier: Apache-2.0
openapi: 3.1.0
info:
  title: pingd
  version: 0.10.0
  summary: >-
    The HTTP API of pingd, which turns a few Linux hosts into a cluster with no central server.
  description: |
    pingd turns a few Linux hosts into a cluster, with no central server. Run it on each host. Any
    program can then ask who is alive (`GET /members`) and message other hosts (`POST /send`). It
    speaks HashiCorp's memberlist protocol, and includes an HTTPS reverse proxy and a replicated job
    queue. Every node serves this API, and shows the cluster as that node sees it.

    **Terms**

    A *node* is a pingd process. A *member* is any participant in the cluster, whether or not it is
    pingd. The API also has a few names of its own:

    - *holder*: a replica, that is, a node that stores a copy of a queue.
    - *lane*: the persistent TCP connection between two nodes.
    - *detour*: a lane that is relayed through a third node, because the direct link is down.
    - *forward*: a TCP proxy from a local port to a service.
    - *finding*: a diagnostic (an error, warning or note) from `/status` or `/doctor`.
    - *promise*: a health condition, such as "this service has a healthy instance".
    - *verdict*: the overall status, which follows from the promises.

    **Requests**

    - Bodies are JSON in UTF-8 (RFC 8259). A body is parsed as JSON if its content type is JSON, is
      missing, or is the one that `curl -d` sends by default. Form data and UTF-16 are rejected.
    - In JSON, strings must be valid Unicode, keys must be unique, and nesting is limited to 64
      levels. Numbers are exact up to 2^64-1. A leading byte-order mark is ignored.
    - Unknown body fields and unknown parameters are errors.
    - `null` in an optional field counts as absent. The exceptions are `json` as the only payload,
      the only recipient, a queue's settings, and the values of tags and attributes.
    - Durations are numbers with units, the largest unit first: `500ms`, `1.5s`, `1h30m`, `2d`. They
      must be whole milliseconds.
    - `HEAD` works wherever `GET` does. An unsupported method returns 405 with `Allow`.

    **Responses**

    - Every error is `application/problem+json` (RFC 9457). Clients should check its `code`.
    - `X-Request-Id` echoes the request's header, or is a new id if the request has none.
    - Every response has `Cache-Control: no-store`, except the two pages `/` and `/openapi.yaml`.

    **Observers**

    `pingd --observe` watches a cluster without becoming a member. It serves the operations that
    read members, events, history, status and metrics, and `forget` for its own list. All others
    return 409 `only-observing`. Its gossip address and the `self` of `GET /members` are empty.

    An observer lists the members that a majority of the polled members list, and knows the services
    that pingd members announce in their tags. Its events and history show the changes between two
    rounds of polling, with the time of the round and without a cause. While no member responds,
    `GET /members` keeps the last list with `"complete":false`, and `/metrics` has no member counts.
    `/readyz`, `/owner` and `/sd/prometheus` then return 503, so that Prometheus keeps its targets.

    **Disconnects**

    When a client disconnects, its long poll, event stream, call or proxied request is cancelled.
    For these requests, a client that closes only its sending side (`nc -N`) counts as disconnected,
    as with nginx and Go's net/http. It still receives a response that is ready within 2 s.

    **Access**

    - `Host` must be `localhost`, an IP address, the machine's hostname, or a name from
      `--http-host`. Other requests return 421.
    - A request returns 403 if it has a foreign `Origin`, or if the browser marks it as coming from
      another site (`Sec-Fetch-Site`). `--http-origin` allows pages from another origin, and
      responses to them have CORS headers. Such a page sends its token in `Authorization`; cookies
      are never allowed. A link on another site may lead only to the dashboard.
    - Every path requires the permission `read`, `send` or `operate`, and returns 403
      `not-permitted` without it. `--http-allow` restricts all clients. A line in
      `--http-token-file`, or the name in a client certificate, restricts one client.
    - If a client certificate has several common names, the client gets the permissions that all of
      them share. A certificate without a common name has all permissions. If an earlier name cannot
      be parsed, as in `CN=Service Accounts, CN=admin`, the last one must list its permissions.
    - Without tokens and client certificates, the node gets the client's local user from the kernel.
      Root and the node's own user have all permissions, and other users have those that
      `--http-user` grants. Every user may make the `GET` requests that reveal no payload: all
      except `/messages`, `/messages/dead`, `/send/{id}`, `/doctor`, a single instance, and the jobs
      of a queue. A request that a node has proxied belongs to no user.
    - A client whose user the kernel cannot identify, such as one in a container with its own
      network, counts as a user without permissions. A node that requires tokens or client
      certificates ignores users, and rejects `--http-user`.
    - If a reload revokes the access that an open request needs, a long poll returns the same 401,
      403 or 421 as a new request would. For any other request, the connection is closed.

    **Permissions**

    - `read` covers members, history, events, messages, services, status and metrics. Note that
      fetching durable messages marks them as read.
    - `send` covers sending messages, events, queries, calls and proxied requests; responding to
      queries and calls; reading as a consumer; and adding jobs. Working on jobs requires both
      `send` and `read`.
    - `operate` covers tags, joining, leaving, forgetting members, deleting consumers, dead letters,
      cancelling durable messages, instances, draining queues, keys and backups.

    **Generated clients**

    openapi-python-client and openapi-generator generate working Python clients from this file. The
    latter's Go, Java and TypeScript clients are only known to compile. The response of
    `GET /events` never ends, so read it as a stream: use `_get_kwargs` with httpx's `stream`, or
    openapi-generator's `watch_events_without_preload_content`.
  license:
    name: Apache-2.0
    identifier: Apache-2.0
servers:
  - url: http://127.0.0.1:8946
    description: The default address of a node.
  - url: https://127.0.0.1:8946
    description: With `--http-tls-cert`.
security:
  - {}
  - token: []
tags:
  - name: cluster
    description: Members and their state.
  - name: messages
    description: Messages, events, queries and calls.
  - name: queues
    description: Jobs that any worker can process.
  - name: node
    description: The node itself.

paths:
  /:
    get:
      operationId: getDashboard
      summary: The dashboard
      description: |
        A single page with its own styles and script. It uses this API like any other client, and
        shows the cluster live. The page itself contains no data from the node.

        If the node requires a token, a browser (a client with `text/html` in `Accept`) receives the
        page as the body of the 401. The page prompts for the token and keeps it for that tab. It
        sends the token in `Authorization`, never in a URL.
      tags: [node]
      parameters:
        - name: If-None-Match
          in: header
          description: Return 304 if the page's `ETag` is still one of these.
          schema: { type: string }
      responses:
        '200':
          description: The page.
          headers:
            ETag: { $ref: '#/components/headers/PageTag' }
            Content-Security-Policy: { $ref: '#/components/headers/PagePolicy' }
          content:
            text/html:
              schema: { type: string }
        '304':
          description: The browser's copy is up to date.
          headers:
            ETag: { $ref: '#/components/headers/PageTag' }
        '401':
          description: >-
            `unauthorized`: the node requires a token. A browser receives the page, which prompts
            for it.
          headers:
            WWW-Authenticate: { $ref: '#/components/headers/WWWAuthenticate' }
          content:
            text/html:
              schema: { type: string }
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /members:
    get:
      operationId: listMembers
      summary: The members of the cluster, as this node sees them
      description: |
        The members are sorted bytewise by name. `counts` covers the whole cluster, regardless of
        filters.

        `version` increases with every visible change and after a restart, and is also the strong
        `ETag`. To long-poll, set `after` and `wait`: the node responds as soon as the version is
        above `after`, or with the current list when the wait expires.

        A dead member stays listed for 72 h (`--keep-dead`), and one that left for 24 h
        (`--keep-left`), unless it returns. It stays longer while a site, a service or a group is
        missing it. The list keeps the 10,000 most recent of these members.

        `complete` is false until the node has found its cluster. Until then, the list may be
        partial, and operations that need all members return 503 `members-not-known`.
      tags: [cluster]
      parameters:
        - name: state
          in: query
          description: Only members in one of these states. Repeatable.
          schema:
            type: array
            minItems: 1
            items: { $ref: '#/components/schemas/MemberState' }
          style: form
          explode: false
          example: [alive, suspect]
        - name: name
          in: query
          description: >-
            Only members whose name matches this pattern. `*` matches any characters, and `?`
            matches one. If repeated, any of the patterns may match.
          schema: { type: array, items: { type: string, maxLength: 256 } }
          style: form
          explode: true
          example: [web-*]
        - name: meta
          in: query
          description: >-
            Only members with this tag: `meta=zone=1a`, or `meta.zone=1a`. Write numbers, `true` and
            `false` as in JSON. If repeated, a member must have all of them.
          schema: { type: array, items: { type: string, pattern: '^[^=]+=' } }
          style: form
          explode: true
          example: [zone=1a]
        - name: service
          in: query
          description: >-
            Only members with a healthy instance of this service. An unknown service returns 404,
            except with `after`.
          schema: { $ref: '#/components/schemas/ServiceName' }
          example: api
        - name: after
          in: query
          description: Respond when the version is above this number.
          schema: { type: integer, format: int64, minimum: 0 }
          example: 17
        - name: wait
          in: query
          description: How long to wait for a version above `after`, at most `5m`. Requires `after`.
          schema: { $ref: '#/components/schemas/Duration' }
          example: 30s
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200':
          description: The members.
          headers:
            ETag: { $ref: '#/components/headers/ETag' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Members' }
              example:
                self: node1
                version: 17
                complete: true
                counts: { alive: 2, suspect: 0, dead: 0, left: 0 }
                members:
                  - name: node1
                    address: 127.0.0.1:7946
                    state: alive
                    self: true
                    incarnation: 1
                    meta: { zone: 1a }
                    metaBase64: eyJ6b25lIjoiMWEifQ==
                    http: 127.0.0.1:8946
                    protocol: { min: 1, max: 5, current: 2 }
                    delegate: { min: 0, max: 0, current: 0 }
                    since: '2026-11-22T10:00:00.000Z'
                  - name: node2
                    address: 127.0.0.1:7947
                    state: alive
                    self: false
                    incarnation: 1
                    metaBase64: ''
                    protocol: { min: 1, max: 5, current: 2 }
                    delegate: { min: 0, max: 0, current: 0 }
                    since: '2026-11-22T10:00:03.120Z'
        '304': { $ref: '#/components/responses/NotModified' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /members/{name}:
    get:
      operationId: getMember
      summary: One member
      description: >-
        Also returns a member that is dead or has left, as long as `/members` lists it. `history`
        contains its 10 newest entries from `/history`, newest first.
      tags: [cluster]
      parameters:
        - name: name
          in: path
          required: true
          description: The member's name, percent-encoded, without control characters.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
        - $ref: '#/components/parameters/IfNoneMatch'
      responses:
        '200':
          description: The member.
          headers:
            ETag: { $ref: '#/components/headers/ETag' }
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Member' }
              example:
                name: node2
                address: 127.0.0.1:7947
                state: alive
                self: false
                incarnation: 1
                metaBase64: ''
                protocol: { min: 1, max: 5, current: 2 }
                delegate: { min: 0, max: 0, current: 0 }
                since: '2026-11-22T10:00:03.120Z'
                history:
                  - number: 1795341603120001
                    at: '2026-11-22T10:00:03.120Z'
                    type: member-join
                    member: node2
                    address: 127.0.0.1:7947
                    incarnation: 1
                    summary: node2 has joined from 127.0.0.1:7947.
                    evidence: []
        '304': { $ref: '#/components/responses/NotModified' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-member`: this node knows no member with that name.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: No member is called "node7"; the nearest name is "node1".
                code: unknown-member
                retryable: false
                members: [node7]
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /sd/prometheus:
    get:
      operationId: listScrapeTargets
      summary: Members as targets for Prometheus
      description: |
        For Prometheus's `http_sd_config`. Each member is a target group with its address and these
        labels:

        - `__meta_pingd_name`, `__meta_pingd_state`
        - `__meta_pingd_address`, the gossip address
        - `__meta_pingd_tag_…` for each tag that is not nested. Characters that are invalid in a
          label become `_`.

        Dead members are included as long as they are listed, so that Prometheus reports them as
        down, unless another member has taken their address. Members that left are included only if
        you select them with `state`.

        A node that has not found its cluster returns 503, so that Prometheus keeps its targets.
      tags: [cluster]
      parameters:
        - name: port
          in: query
          description: >-
            The port to scrape. By default, the targets are the members' own HTTP APIs, which serve
            `/metrics`; members without a known API address are omitted.
          schema: { type: integer, minimum: 1, maximum: 65535 }
          example: 9100
        - name: service
          in: query
          description: >-
            Only the instances of this service, healthy or not. They have the labels
            `__meta_pingd_service` and `__meta_pingd_health`. Those with an id or tags also have
            `__meta_pingd_instance` and `__meta_pingd_instance_tags` (`,v2,canary,`). With `port`,
            each member is one target. Without `port`, the targets are the instances' addresses, and
            instances that only their own member can reach are omitted.
          schema: { $ref: '#/components/schemas/ServiceName' }
          example: api
        - name: state
          in: query
          description: Only members in one of these states. Repeatable.
          schema:
            type: array
            minItems: 1
            items: { $ref: '#/components/schemas/MemberState' }
          style: form
          explode: false
          example: [alive, suspect]
        - name: name
          in: query
          description: Only members whose name matches, as in `/members`.
          schema: { type: array, items: { type: string, maxLength: 256 } }
          style: form
          explode: true
          example: [web-*]
        - name: meta
          in: query
          description: Only members with this tag, as in `/members`. `meta.role=db` works too.
          schema: { type: array, items: { type: string, pattern: '^[^=]+=' } }
          style: form
          explode: true
          example: [role=db]
      responses:
        '200':
          description: The groups. The list is empty if no member matches.
          content:
            application/json:
              schema:
                type: array
                items: { $ref: '#/components/schemas/ScrapeGroup' }
              example:
                - targets: ['10.0.0.7:9100']
                  labels:
                    __meta_pingd_name: db-1
                    __meta_pingd_state: alive
                    __meta_pingd_address: '10.0.0.7:7946'
                    __meta_pingd_tag_role: db
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /members/{name}/forget/preview:
    get:
      operationId: previewForget
      summary: The durable messages that forgetting a member would cancel
      description: >-
        Queries every pingd node, and changes nothing. Like forgetting itself, it requires the
        permission `operate`.
      tags: [cluster]
      parameters:
        - name: name
          in: path
          required: true
          description: The member's name, percent-encoded, without control characters.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
        - name: timeout
          in: query
          description: How long to wait for the other members. The default is `5s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 5s
      responses:
        '200':
          description: The messages that are waiting for the member.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ForgetPreview' }
              example: { name: node2, listed: true, outboxes: [{ node: node1, cancelled: 2, kept: 40 }], notKnown: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409':
          description: '`member-alive`: the member is alive or suspect.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /members/{name}/forget:
    post:
      operationId: forgetMember
      summary: Remove a dead member from the member lists
      description: |
        Removes a member that died or left from the lists of this node and every other pingd node.
        The nodes also stop trying to reach it, and cancel the durable messages that are waiting for
        it, except those sent with `follow`. If the member returns, it is a member as before. A node
        that is down during this request removes the member later, but keeps its own durable
        messages for it.

        In a Serf cluster (`--serf`), the Serf agents forget it too, as after
        `serf force-leave -prune`. The node first checks with three other members: it returns 409 if
        they consider the member alive, and 503 if none responds. Other memberlist implementations
        forget dead members on their own.
      tags: [cluster]
      parameters:
        - name: name
          in: path
          required: true
          description: The member's name, percent-encoded, without control characters.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
        - name: timeout
          in: query
          description: How long to wait for the other members. The default is `5s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 5s
      responses:
        '200':
          description: The member is no longer listed.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Forgotten' }
              example: { name: node2, forgotten: [node1, node3], silent: [node4] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-member`: none of the nodes that responded lists that name.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: No member is called "node7"; the nearest name is "node1".
                code: unknown-member
                retryable: false
                members: [node7]
        '409':
          description: '`member-alive`: the member is alive or suspect.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: '"node2" is alive; only dead members and members that left can be removed.'
                code: member-alive
                retryable: false
                members: [node2]
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /history:
    get:
      operationId: getHistory
      summary: The history of membership and of operational changes
      description: |
        Shows which members joined, were suspected, died, left or returned, as this node saw it.
        `evidence` lists what led to each change: attempts to reach the member, and reports from
        other members. The node keeps the newest 10,000 entries, up to 16 MiB. With `--data-dir`,
        they survive a restart.

        The entries are in chronological order. With `after` or `since`, the response contains the
        first entries from that point; otherwise it contains the newest. It is limited to 8 MiB. For
        the next page, set `after` to the number of the last entry.

        These types record operational changes:

        - `deploy`: a registered instance became healthy, or an instance began to serve at a new
          address.
        - `roll-back`: the same, but for a version that the member ran before its last one, if the
          instance has a tag or replaces the others.
        - `instance-end`: an instance was removed without a replacement.
        - `drain`, `resume`: instances were taken out of rotation, or put back.
        - `reload` lists the settings that changed, and `reload-failed` gives the error.
        - `maintenance`: the set of sites in maintenance changed.
        - `certificate`: the member obtained a certificate from a CA.
        - `key-rotation`: the member began to encrypt with another key.
      tags: [cluster]
      parameters:
        - name: member
          in: query
          description: Only entries about the member with this name.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
        - name: since
          in: query
          description: >-
            Only entries since this time. Give a duration before now, or an RFC 3339 time that is
            not in the future.
          schema: { type: string, minLength: 1 }
          example: 1h
        - name: types
          in: query
          description: Only entries of these types. Repeatable.
          schema:
            type: array
            minItems: 1
            items:
              type: string
              enum:
                - member-join
                - member-suspect
                - member-alive
                - member-dead
                - member-leave
                - name-conflict
                - finding-begin
                - finding-end
                - deploy
                - roll-back
                - instance-end
                - drain
                - resume
                - reload
                - reload-failed
                - maintenance
                - certificate
                - key-rotation
          style: form
          explode: false
          example: [member-dead, member-leave]
        - name: findings
          in: query
          description: |
            Also list when the errors and warnings of `GET /status` began and ended, as
            `finding-begin` and `finding-end` with the code in `cause`. Otherwise these are listed
            only if `types` includes them. If a finding is not about a single member, `member` is
            this node's name. `address` is empty if that name is not in the member list.

            A queue's findings are recorded at the node that serves the queue, and
            `requests-failing` at the node that proxies the requests. A finding that is still open
            when pingd stops gets no `finding-end`.
          schema: { type: boolean }
        - name: changes
          in: query
          description: >-
            Also list the operational changes at this node, which are the types from `deploy` on.
            Otherwise these are listed only if `types` includes them.
          schema: { type: boolean }
        - name: scope
          in: query
          description: >-
            Also list the changes at up to 128 other members, and sort by time. Cannot be combined
            with `after`.
          schema: { type: string, enum: [cluster] }
        - name: after
          in: query
          description: Only entries with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795341603120001
        - name: limit
          in: query
          description: The maximum number of entries to return.
          schema: { type: integer, minimum: 1, maximum: 10000, default: 100 }
      responses:
        '200':
          description: The entries.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/History' }
              example:
                entries:
                  - number: 1795341603120002
                    at: '2026-11-22T11:30:07.410Z'
                    type: member-dead
                    member: node2
                    address: 127.0.0.1:7947
                    incarnation: 1
                    cause: process-ended
                    summary: >-
                      node2 is dead: port 7947 refuses connections; the process has exited, or a
                      firewall rejects them.
                    evidence:
                      - at: '2026-11-22T11:30:03.400Z'
                        kind: ping
                        result: no-answer
                        text: A ping over UDP got no response.
                      - at: '2026-11-22T11:30:03.400Z'
                        kind: tcp-ping
                        result: refused
                        text: The TCP connection was refused.
                last: 1795341603120002
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-member`: no member and no entry has that name.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: No member is called "node7"; the nearest name is "node1".
                code: unknown-member
                retryable: false
                members: [node7]
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /send:
    post:
      operationId: sendMessage
      summary: Send a message to one, several or all other members
      description: |
        Without `to`, the message goes to every other member that is alive or suspect. If only some
        recipients fail, the status is still 200, and the response counts successes and failures. If
        there is no other member, the status is 200 with an empty list.

        **`wait`** sets the status that each recipient's copy must reach before the node responds.
        `delivered`, the default, means that the recipient has stored the message. `sent` means that
        its operating system has received every byte. Only this node and members with lanes can
        confirm delivery (`confirmable`); for other members, `sent` is final. `sent` is also final
        for a message above 1 MiB, which is too large for a lane. If you explicitly request
        `delivered` for such a message to a member with lanes, it is rejected. If copies are still
        in progress at the timeout, the status is 202, and `pending` counts them. `GET /send/{id}`
        and `receipt` events report later changes.

        **`Idempotency-Key`** makes retries safe. A repeated request returns the first response with
        `Idempotency-Replayed: true`, and nothing is sent twice.

        **`durable`** stores the message on this node's disk, and then returns 202. The node
        delivers it to each recipient, even if the recipient is down now or this node restarts. A
        pingd node accepts the message once, however often it is retransmitted. The sender needs
        `--data-dir`.

        Without `to`, a durable message goes to all other listed members, including stopped and dead
        ones, except those that have left permanently. A recipient that you name may have left or
        been forgotten up to a day ago. If one recipient's share of the outbox is full, the response
        is 507, and the message is stored for no recipient. But if the message has no `to` and that
        recipient is dead or has left, only its copy fails, with `overloaded`.

        A recipient without a data directory confirms a durable message only when it is read. Its
        reader sees each sender's oldest 2,048 durable messages or 512 KiB, and the next ones once
        those have been read. If such a recipient restarts or its inbox overflows, a message may
        arrive twice or late.

        **Other content types.** With `application/octet-stream`, the body is the payload, and query
        parameters set the options. With a JSON body, those parameters are errors. If a binary body
        comes without any parameter, and is a valid JSON request whose `to` matches a member, it
        returns 400, because some clients send JSON with that type, and it would otherwise go to
        every member. To send such bytes to all members, add `reliable=true`.
        `application/x-www-form-urlencoded`, which `curl -d` sends by default, is parsed as JSON.
      tags: [messages]
      parameters:
        - name: to
          in: query
          description: A recipient. Repeatable. Only with `application/octet-stream`.
          schema: { type: array, items: { type: string, minLength: 1 } }
          style: form
          explode: true
        - name: owner
          in: query
          description: >-
            Send to the owner of this key, instead of `to`. Only with `application/octet-stream`.
          schema: { type: string, minLength: 1 }
        - name: near
          in: query
          description: >-
            Send to this number of nearest members, instead of `to`. `meta.role=cache` selects
            members by a tag. Only with `application/octet-stream`.
          schema: { type: integer, format: int64, minimum: 1 }
        - $ref: '#/components/parameters/ChosenService'
        - $ref: '#/components/parameters/ChosenTags'
        - name: topic
          in: query
          description: The same as `topic` in a JSON body. Only with `application/octet-stream`.
          schema: { $ref: '#/components/schemas/Topic' }
        - name: reliable
          in: query
          description: >-
            `true`, the default, sends over a stream or lane, and `false` sends a single packet.
            Only with `application/octet-stream`.
          schema: { type: boolean }
        - name: timeout
          in: query
          description: How long to wait before responding. Only with `application/octet-stream`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
        - name: wait
          in: query
          description: >-
            The status that each copy must reach before the node responds. Only with
            `application/octet-stream`.
          schema: { $ref: '#/components/schemas/SendWait' }
        - name: durable
          in: query
          description: >-
            Keep the message until each recipient has it. Only with `application/octet-stream`.
          schema: { type: boolean }
        - name: ttl
          in: query
          description: How long to keep a durable message. Only with `application/octet-stream`.
          schema: { $ref: '#/components/schemas/SendLifetime' }
        - name: follow
          in: query
          description: The same as `follow` in a JSON body. Only with `application/octet-stream`.
          schema: { type: boolean }
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        description: >-
          Limited to 1 MiB, or to the value of `--http-max-body`. JSON with a duplicate key in any
          object is rejected.
        content:
          application/json:
            schema: { $ref: '#/components/schemas/SendRequest' }
            examples:
              ping:
                summary: A ping, as the ping/pong demo reads it
                value: { key: ping, value: 0 }
              text:
                summary: Text for two members, each in one packet
                value: { to: [node2, node3], text: hello, reliable: false }
              json:
                summary: Any JSON value
                value: { to: [node2], json: { greeting: hello }, timeout: 500ms }
              bytes:
                summary: Any bytes, in base64
                value: { to: [node2], base64: AAEC/w== }
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200':
          description: At least one copy was sent, or there is no other member.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SendResult' }
              examples:
                sent:
                  value:
                    id: 01M81B7BV0ZN5FAHMQ2S0N5T2Q
                    sent: 1
                    delivered: 0
                    failed: 0
                    pending: 0
                    results:
                      - to: node2
                        status: sent
                        via: stream
                        confirmable: false
                        bytes: 24
                        ms: 0.41
                partly:
                  value:
                    id: 01M81B7BV0ZN5FAHMQ2S0N5T2R
                    sent: 1
                    failed: 1
                    results:
                      - { to: node2, status: sent, via: stream, bytes: 24, ms: 0.41 }
                      - to: node3
                        status: failed
                        via: stream
                        bytes: 24
                        ms: 0.2
                        error: nothing listens at the member's address
                        code: connection-refused
        '202':
          description: Copies are in progress or stored for later; `pending` counts them.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SendResult' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: >-
            `unknown-member`: this node does not know a recipient, or no other live member has the
            tags. Nothing was sent.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: No member is called "node7"; nothing was sent.
                code: unknown-member
                retryable: false
                members: [node7]
        '409':
          description: |
            - `member-not-alive`: a named recipient is dead or has left. Nothing was sent. For a few
              seconds after a crash or a stop, the message waits instead, in case the member
              restarts.
            - `idempotency-key-in-flight`: the request with this key is still in progress.
            - `idempotency-key-interrupted`: the node stopped during a non-durable request with this
              key, which may have been executed; or the stored response is damaged.
            - `no-journal`: durable messages require `--data-dir`.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: '"node2" is dead or left; nothing was sent.'
                code: member-not-alive
                retryable: true
                members: [node2]
        '413':
          description: >-
            `payload-too-large`: the payload does not fit into one packet or stream, or into a lane
            if its topic or confirmation requires one. `body-too-large`: the body is too large.
            `limit` is the maximum size in bytes.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Content Too Large
                status: 413
                detail: The body is larger than 1048576 bytes.
                code: body-too-large
                retryable: false
                limit: 1048576
        '415':
          description: '`unsupported-media-type` or `unsupported-content-coding`.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Unsupported Media Type
                status: 415
                detail: >-
                  A body of type text/plain is not supported here; send application/json or
                  application/octet-stream.
                code: unsupported-media-type
                retryable: false
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422':
          description: '`idempotency-key-reused`: the key belongs to a different request.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '429':
          description: '`overloaded`: too many messages are waiting.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Too Many Requests
                status: 429
                detail: Too many messages already wait to be sent.
                code: overloaded
                retryable: true
        '502':
          description: >-
            `delivery-failed`: every copy has failed, and `results` gives the reason for each. If
            `retryable` is true, none of them can have arrived.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Bad Gateway
                status: 502
                detail: >-
                  The message could not be sent to node2: nothing listens at the member's address.
                code: delivery-failed
                retryable: true
                id: 01M81B7BV0ZN5FAHMQ2S0N5T2S
                results:
                  - to: node2
                    status: failed
                    via: stream
                    bytes: 24
                    ms: 0.2
                    error: nothing listens at the member's address
                    code: connection-refused
        '503':
          description: >-
            `node-stopped` or `node-unresponsive`; `server-busy` or `shutting-down`;
            `no-live-member`: no live member can own the key; `members-not-known`: the node has not
            found its cluster yet.
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Service Unavailable
                status: 503
                detail: The node has stopped.
                code: node-stopped
                retryable: false
        '507':
          description: >-
            `outbox-full`: too many durable messages are waiting for the member in `members`, or the
            disk is full.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /send/batch:
    post:
      operationId: sendBatch
      summary: Send many messages in one request
      description: |
        Each line of the request is a JSON body as for `POST /send`. Empty lines, CRLF and a
        byte-order mark are allowed. Each recipient receives its reliable messages in the order of
        the lines.

        **All lines are validated before any is sent.** If one is rejected, nothing is sent, and
        `line` in the error gives its number. `wait`, `timeout` and `durable` apply to all lines, so
        a line cannot set a different value.

        **The response** counts copies, one for each recipient of each line. `results` lists only
        those that did not reach the requested status. A slow recipient delays the response. Copies
        that have not left the node when the `timeout` expires fail with `timed-out`, or with
        `connection-refused` if the member's port refuses connections. Over a lane, such a copy
        never arrives.

        **`durable`** stores all lines in one transaction, and is limited to 64 MiB. If a
        recipient's share of the outbox is full, the request waits for space until its `timeout`.
        **`Idempotency-Key`** works as in `POST /send`.

        A durable batch causes a `receipt` event only for a copy that expires. Other batches have no
        receipts, and `GET /send/{id}` does not track them.
      tags: [messages]
      parameters:
        - name: wait
          in: query
          description: >-
            The status that each copy must reach before the node responds. The default is
            `delivered`, except that a durable batch returns as soon as it is stored.
          schema: { type: string, enum: [sent, delivered] }
        - name: timeout
          in: query
          description: How long to wait before responding.
          schema: { $ref: '#/components/schemas/SendTimeout' }
        - name: durable
          in: query
          description: Keep each message until its recipients have it.
          schema: { type: boolean }
        - name: ttl
          in: query
          description: How long to keep the durable messages whose line has no `ttl`.
          schema: { $ref: '#/components/schemas/SendLifetime' }
        - name: follow
          in: query
          description: The default `follow` for lines that do not set it.
          schema: { type: boolean }
        - name: topic
          in: query
          description: The default topic for lines that do not set one.
          schema: { $ref: '#/components/schemas/Topic' }
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        description: >-
          One JSON value per line, with the type `application/x-ndjson`. Generated clients do not
          support that type, so `application/octet-stream` is accepted too. The body is limited to
          1 MiB, or to the value of `--http-max-body`, and to 100,000 copies. A body without lines
          is an empty batch.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: |
              {"to":"node2","text":"first"}
              {"to":"node2","json":{"page":17}}
      responses:
        '200':
          description: >-
            Every copy has reached the requested status or failed, and not all of them failed.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BatchResult' }
              example: { messages: 2, sent: 2, delivered: 2, failed: 0, pending: 0, results: [] }
        '202':
          description: Copies are in progress or stored for later; `pending` counts them.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BatchResult' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: >-
            `unknown-member`: this node does not know a recipient. Nothing was sent.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409':
          description: >-
            `member-not-alive`, `idempotency-key-in-flight`, `idempotency-key-interrupted` or
            `no-journal`, as in `POST /send`.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '413':
          description: >-
            `batch-too-large`: the batch produces too many copies, or needs too many lookups of
            owners and nearest members. `payload-too-large` or `body-too-large`, as in `POST /send`.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '415':
          description: >-
            `unsupported-media-type` or `unsupported-content-coding`.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422':
          description: >-
            `idempotency-key-reused`: the key belongs to a different request.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '429':
          description: >-
            `overloaded`: too many batches are waiting.
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '502':
          description: >-
            `delivery-failed`: every copy has failed, and `results` gives the reason for each. If
            `retryable` is true, none of them can have arrived.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '503':
          description: >-
            `node-stopped`, `node-unresponsive`, `server-busy`, `shutting-down`, `no-live-member` or
            `members-not-known`, as in `POST /send`.
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '507':
          description: >-
            `outbox-full`: the outbox had no space for the member in `members` within the `timeout`.
            If that list is empty, the disk is full, and the request did not wait.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /send/{id}:
    get:
      operationId: getReceipt
      summary: The status of a message
      description: >-
        Returns the current status of each copy. The node remembers its newest 10,000 messages, and
        remembers durable ones across restarts. A status never reverts to an earlier one. While a
        recipient is shutting down, its copies stay `queued` until it acknowledges them.
      tags: [messages]
      parameters:
        - name: id
          in: path
          required: true
          description: >-
            The `id` from the response to `POST /send`. For a message in a durable batch, use the
            batch's `id`, a dot and the line number.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
      responses:
        '200':
          description: The copies of the message.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SendResult' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-message`: there is no such message, or the node has forgotten it.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /messages:
    get:
      operationId: listMessages
      summary: Messages that this node has received
      description: |
        The inbox holds the newest messages: by default 10,000, up to 64 MiB (`--inbox-messages`,
        `--inbox-bytes`). `/self` counts deleted ones as `inbox-messages-forgotten`. The demo's
        pings and pongs have a separate limit of 10,000 or 4 MiB, so they do not displace other
        messages. Read a backlog here, because `GET /events` keeps only the newest events.

        With `--data-dir`, the inbox also keeps up to 1 GiB of messages that a consumer has not
        acknowledged, or that no reader has fetched, except UDP packets. A message counts as fetched
        once this operation or `GET /events` has returned it without `peek`.

        **Paging.** Sequence numbers increase and are never reused, but they can jump, so do not use
        them to count messages or detect losses. Filters do not affect them. For the next page, set
        `after` to `next` minus one. With `wait`, the node responds when the next message arrives,
        or with an empty list when the wait expires. A page ends early once its payloads reach
        1 MiB.

        **`gap`** is true if requested messages are no longer available, because they were deleted
        or the node has restarted. If `after` is a number that this node has not used yet, it
        responds immediately with `gap`, an empty list and the correct `next`.

        **Restarts.** Without `--data-dir`, numbering restarts from the current time in
        microseconds, so the numbers are higher than before unless the clock was set back. With
        `--data-dir`, the inbox is on disk: stored messages keep their numbers, and the numbers of
        new messages jump ahead.

        **Duplicates.** A message arrives as often as it was sent. The exception is a broadcast that
        travels by gossip instead of a lane, which is transmitted several times. The node drops the
        duplicates that it recognises: those with the same bytes and address that arrive within
        10 s, in a kind of packet that only gossip produces. If another memberlist implementation
        gossips a broadcast on its own in a packet, it looks like a message, and all its duplicates
        appear. If the same bytes are gossiped twice within 10 s, the node shows them once.

        **Consumers** require `--data-dir`, and the client also needs the permission `send`. With
        `consumer`, the response is a `Lease` of messages that this consumer has not received yet.
        Acknowledge them with `POST /messages/ack` before the lease expires. Otherwise they are
        redelivered, and become dead letters after 5 attempts (`--delivery-attempts`). Every
        consumer receives every message, and clients that use the same name share the work. `lost`
        and `dead` count messages that will no longer be delivered. Each is reported once, and
        immediately, regardless of `wait`.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          description: >-
            Lease messages to this name. Can be combined with `lease`, `start`, `limit`, `wait`,
            `topic` and `pings`.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
        - name: lease
          in: query
          description: >-
            How long the lease lasts, from `1s` to `1h`, by default `30s`. Only with `consumer`.
          schema: { type: string, pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$' }
          example: 30s
        - name: start
          in: query
          description: >-
            Where a new consumer starts. The default is the oldest message. Only with `consumer`.
          schema: { type: string, enum: [oldest, next] }
        - name: after
          in: query
          description: >-
            Only messages with a higher number. Omit it, or use 0, to start with the oldest message
            in the inbox.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795384800000000
        - name: limit
          in: query
          description: The maximum number of messages to return.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 100 }
        - name: wait
          in: query
          description: How long to wait for a message if the inbox has no new one, at most `5m`.
          schema: { $ref: '#/components/schemas/Duration' }
          example: 30s
        - name: key
          in: query
          description: Only messages of the ping/pong demo with this key.
          schema: { type: string }
          example: ping
        - name: pings
          in: query
          description: >-
            `false` omits the messages of the ping/pong demo, whose `key` is `ping` or `pong`. A
            consumer that skips them does not receive them later either.
          schema: { type: boolean, default: true }
          example: false
        - name: topic
          in: query
          description: >-
            Only messages with one of these topics. Repeatable. A consumer keeps the topics of its
            first request, so later requests must specify the same topics or none.
          schema:
            type: array
            minItems: 1
            maxItems: 16
            items: { $ref: '#/components/schemas/Topic' }
          style: form
          explode: true
        - $ref: '#/components/parameters/Peek'
      responses:
        '200':
          description: The messages, oldest first.
          content:
            application/json:
              schema:
                anyOf:
                  - { $ref: '#/components/schemas/Messages' }
                  - { $ref: '#/components/schemas/Lease' }
              example:
                messages:
                  - seq: 1795384800000000
                    receivedAt: '2026-11-22T22:00:01.250Z'
                    from: node2
                    via: packet
                    bytes: 24
                    key: ping
                    value: 0
                    text: '{"key":"ping","value":0}'
                    base64: eyJrZXkiOiJwaW5nIiwidmFsdWUiOjB9
                next: 1795384800000001
                oldest: 1795384800000000
                gap: false
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409':
          description: >-
            `no-journal`: the node has no `--data-dir`. `too-many-consumers`: there are already 64.
            `consumer-topics-differ`: the consumer was created with other topics.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429':
          description: '`overloaded`: too many consumer requests are waiting.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/ack:
    post:
      operationId: acknowledgeMessages
      summary: Acknowledge a consumer's messages
      description: >-
        Acknowledged messages are not redelivered, even if their lease has expired. `unknown` lists
        the messages that the consumer did not hold: those that are already acknowledged, are dead
        letters, were deleted from the inbox, or were never leased to it.
      tags: [messages]
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/AckRequest' }
            example: { consumer: mailer, seqs: [1795384800000000] }
      responses:
        '200':
          description: The acknowledgement is on disk.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AckResult' }
              example: { acknowledged: 1, unknown: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/dead:
    get:
      operationId: listDeadLetters
      summary: 'Dead letters: messages that a consumer never acknowledged'
      description: >-
        Dead letters are listed oldest first, and stay until they are retried or discarded. For the
        next page, set `after` to the last `number`. A page ends early once its payloads reach
        1 MiB.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          description: Only dead letters of this consumer.
          schema: { $ref: '#/components/schemas/ConsumerName' }
        - name: after
          in: query
          description: Only dead letters with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: limit
          in: query
          description: The maximum number of dead letters to return.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 100 }
      responses:
        '200':
          description: The dead letters.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeadLetters' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/retry:
    post:
      operationId: retryDeadLetters
      summary: Retry a consumer's dead letters
      description: >-
        The messages are redelivered to the consumer with their original numbers and a full set of
        attempts. A dead letter stays if the inbox has no space, or if the consumer was deleted or
        now has different topics. One request runs for at most 10 s. While `done` and `left` are
        both above 0, repeat it with the `through` from its response.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          required: true
          description: The consumer that the dead letters belong to.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
        - name: after
          in: query
          description: Only dead letters with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: through
          in: query
          description: Only dead letters up to this number. The default is the newest.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: dryRun
          in: query
          description: Only count the dead letters, and return the count in `left`.
          schema: { type: boolean }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BulkResult' }
              example: { consumer: mailer, done: 1200, left: 0, through: 1200 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/discard:
    post:
      operationId: discardDeadLetters
      summary: Delete a consumer's dead letters
      description: >-
        This cannot be undone. One request runs for at most 10 s. While `done` and `left` are both
        above 0, repeat it with the `through` from its response.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          required: true
          description: The consumer that the dead letters belong to.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
        - name: after
          in: query
          description: Only dead letters with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: through
          in: query
          description: Only dead letters up to this number. The default is the newest.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: dryRun
          in: query
          description: Only count the dead letters, and return the count in `left`.
          schema: { type: boolean }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BulkResult' }
              example: { consumer: mailer, done: 1200, left: 0, through: 1200 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/dead/{number}:
    delete:
      operationId: discardDeadLetter
      summary: Delete a dead letter
      tags: [messages]
      parameters:
        - name: number
          in: path
          required: true
          description: The number of the dead letter.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
      responses:
        '204': { description: The dead letter is deleted. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-message`: there is no dead letter with this number.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /outbox:
    get:
      operationId: listOutbox
      summary: Durable messages that are waiting at this node, by recipient
      tags: [messages]
      parameters:
        - name: to
          in: query
          description: Only the messages for this member.
          schema: { type: string }
          example: node2
      responses:
        '200':
          description: The waiting messages, and why they are waiting.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Outbox' }
              example:
                messages: 1200
                bytes: 98400
                recipients:
                  - name: node2
                    messages: 1200
                    bytes: 98400
                    ageSeconds: 340
                    expiresAt: '2026-11-23T22:00:01.250Z'
                    reason: member-away
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /outbox/{name}:
    delete:
      operationId: cancelOutbox
      summary: Cancel the durable messages that are waiting for a member
      description: >-
        The copies for this member fail with `given-up`. If the member is alive, those already in
        transit may still arrive.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: The member's name, percent-encoded, without control characters.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
      responses:
        '200':
          description: What was cancelled, which may be nothing.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Cancelled' }
              example: { node: node1, messages: 1200, bytes: 98400 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: >-
            `unknown-member`: no member has this name, and no message is waiting for it.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /consumers:
    get:
      operationId: listConsumers
      summary: Named consumers of the inbox, and their progress
      tags: [messages]
      responses:
        '200':
          description: All consumers, sorted by name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Consumers' }
              example:
                consumers:
                  - { name: mailer, next: 1795384800000007, leased: 2, behind: 0, lost: 0, topics: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /consumers/{name}/preview:
    get:
      operationId: previewConsumerDeletion
      summary: What deleting a consumer would do
      description: Changes nothing. Like the deletion itself, it requires the permission `operate`.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: The consumer's name.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
      responses:
        '200':
          description: The numbers of messages that would be discarded, kept and redelivered.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ConsumerPreview' }
              example: { name: mailer, discarded: 2, leased: 2, kept: 40, repeated: 500, inUse: false }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-consumer`: no consumer has this name.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /consumers/{name}:
    delete:
      operationId: forgetConsumer
      summary: Delete a consumer and its leases
      description: >-
        The inbox no longer keeps messages for this consumer, but its dead letters stay. Durable
        messages that no reader has fetched also stay, unless the inbox is more than 80 % full and
        no other consumer wants them. A later consumer with this name starts at the oldest stored
        message, but a worker that is still running continues from its position, without the
        messages that it has leased.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: The consumer's name.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
      responses:
        '204': { description: The consumer is deleted. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-consumer`: no consumer has this name.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /queues:
    get:
      operationId: listQueues
      summary: The queues that have jobs, workers or settings
      description: >-
        The node queries every member that holds queues. `notKnown` lists the members that may have
        more jobs, but are down or did not respond. A node that has never reached a member lists the
        unresponsive addresses of its join list there.
      tags: [queues]
      responses:
        '200':
          description: The queues, sorted by name.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueueList' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}:
    get:
      operationId: getQueue
      summary: The jobs, workers and holders of a queue
      description: For a queue without jobs or workers, the counts are zero.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      responses:
        '200':
          description: The queue.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JobQueue' }
              example:
                name: orders
                waiting: 12
                running: 2
                delayed: 0
                dead: 0
                failing: 0
                oldestSeconds: 3
                workers: 2
                holders: [node2, node1]
                onOneDisk: 0
                bytes: 4284
                limitBytes: 1073741824
                notKnown: []
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/jobs:
    get:
      operationId: listJobs
      summary: The waiting, running, delayed or damaged jobs
      description: >-
        The jobs are listed in the order in which they are due. A page may contain fewer than
        `limit` jobs, so continue as long as the response has `after`. To see payloads and
        attributes, the client also needs the permission `send`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: state
          in: query
          description: The state of the jobs to list.
          schema: { type: string, enum: [waiting, running, delayed, damaged], default: waiting }
        - name: after
          in: query
          description: The `after` from the previous page.
          schema: { type: string }
        - name: limit
          in: query
          description: The maximum number of jobs to return.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 100 }
      responses:
        '200':
          description: One page.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JobPage' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: addJobs
      summary: Add jobs to a queue
      description: |
        The node responds when both holders of the queue have the jobs on disk. Each job runs at
        least once. You do not have to configure the queue first, and this node does not need a
        disk.

        **The body** is one job in JSON, one such job per line (`application/x-ndjson`), or the
        payload itself (`application/octet-stream`). A job's own fields override the query
        parameters, which override the queue's settings. To send several jobs as one JSON value, use
        `/queues/{name}/batch`. A request is limited to 10,000 jobs and 4 MiB of payloads, and by
        `--http-max-body`.

        **All lines are stored, or none.** If one is rejected, `line` in the error gives its number.

        **`Idempotency-Key`** makes a retry safe at any node. Here the key is scoped to the queue,
        and lasts until 24 h after its jobs are done. A repeated request returns the same ids, with
        `Idempotency-Replayed: true`. Reusing the key with different payloads returns 422; options
        are not compared. JSON is compared as bytes without white space, so a different key order or
        escape makes a different payload. The key of a cancelled or purged job still prevents a
        duplicate.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/JobDelay'
        - $ref: '#/components/parameters/JobTtl'
        - $ref: '#/components/parameters/JobAttempts'
        - $ref: '#/components/parameters/JobBackoff'
        - $ref: '#/components/parameters/JobMinCopies'
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/NewJob' }
            example: { json: { order: 17 } }
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200':
          description: The jobs are stored.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AddedJobs' }
              example: { queue: orders, ids: [1f0c9a5e3b7d42a80000000001c4e1d2], copies: 2 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '413': { $ref: '#/components/responses/JobsTooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422': { $ref: '#/components/responses/JobKeyReused' }
        '503': { $ref: '#/components/responses/JobsNotStored' }
        '507': { $ref: '#/components/responses/QueueFull' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/batch:
    post:
      operationId: addJobBatch
      summary: Add several jobs, as one JSON value
      description: |
        Works like `POST /queues/{name}/jobs` with one job per line, and has the same parameters and
        limits.

        **All jobs are stored, or none.** If one is rejected, `field` in the error begins with its
        index, counted from 0: `jobs[2].ttl`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/JobDelay'
        - $ref: '#/components/parameters/JobTtl'
        - $ref: '#/components/parameters/JobAttempts'
        - $ref: '#/components/parameters/JobBackoff'
        - $ref: '#/components/parameters/JobMinCopies'
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/NewJobs' }
            example: { jobs: [{ text: teapot }, { json: { order: 17 }, delay: 5m }] }
      responses:
        '200':
          description: The jobs are stored.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/AddedJobs' }
              example: { queue: orders, ids: [1f0c9a5e3b7d42a80000000001c4e1d2], copies: 2 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '413': { $ref: '#/components/responses/JobsTooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422': { $ref: '#/components/responses/JobKeyReused' }
        '503': { $ref: '#/components/responses/JobsNotStored' }
        '507': { $ref: '#/components/responses/QueueFull' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/jobs/{id}:
    get:
      operationId: getJob
      summary: One job, with its errors
      description: >-
        A finished job is shown as `done` for a minute, or for a day if it has an idempotency key.
        To see the payload and attributes, the client also needs the permission `send`. If the job
        is not found and some member cannot be queried, the response is 503 `job-not-known`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: id
          in: path
          required: true
          description: The id of the job.
          schema: { $ref: '#/components/schemas/JobId' }
          example: 1f0c9a5e3b7d42a80000000001c4e1d2
      responses:
        '200':
          description: The job.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Job' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/NoSuchJob' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/lease:
    post:
      operationId: leaseJobs
      summary: Wait for jobs and lease them
      description: |
        Jobs are leased in the order in which they became due. The nodes take turns, and each serves
        the worker that has waited longest. A response ends early once its payloads reach 2 MiB.
        Workers need the permissions `send` and `read`.

        A lease that expires without an acknowledgement counts as a failed attempt, but its token
        can still be used until another worker gets the job.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: limit
          in: query
          description: The maximum number of jobs to return.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 1 }
        - name: wait
          in: query
          description: How long to wait for a job, up to `5m`. The default is `30s`.
          schema: { $ref: '#/components/schemas/Duration' }
        - $ref: '#/components/parameters/JobLease'
        - $ref: '#/components/parameters/JobWorker'
      responses:
        '200':
          description: The jobs. The list is empty if the wait has expired.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/LeasedJobs' }
              example:
                queue: orders
                jobs:
                  - id: 1f0c9a5e3b7d42a80000000001c4e1d2
                    token: 1f0c9a5e3b7d42a80000000001c4e1d2.1.6e6f646531
                    attempt: 1
                    attempts: 60
                    bytes: 2
                    text: '17'
                    base64: MTc=
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/ack:
    post:
      operationId: acknowledgeJobs
      summary: Acknowledge finished jobs
      description: >-
        A job is finished even if its lease is over; `expired` then lists its token. The request is
        safe to retry, and `expired` does not list a job that was already finished.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobTokens' }
            example: { tokens: [1f0c9a5e3b7d42a80000000001c4e1d2.1.6e6f646531] }
      responses:
        '200':
          description: The jobs are finished.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JobTokensResult' }
              example: { done: 1, expired: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/extend:
    post:
      operationId: extendLeases
      summary: Extend the leases of jobs
      description: >-
        Each lease now expires after `lease`, counted from this request. The tokens listed in
        `expired` are not affected.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - $ref: '#/components/parameters/JobLease'
        - $ref: '#/components/parameters/JobWorker'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobTokens' }
            example: { tokens: [1f0c9a5e3b7d42a80000000001c4e1d2.1.6e6f646531] }
      responses:
        '200':
          description: At least one lease was extended.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JobTokensResult' }
              example: { done: 1, expired: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/LeaseExpired' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/release:
    post:
      operationId: releaseJobs
      summary: Release jobs after a failed attempt
      description: >-
        Each job is retried after a back-off, or becomes a dead letter if this was its last attempt.
        The tokens listed in `expired` are not affected.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: delay
          in: query
          description: The delay before the retry. It overrides the job's `backoff`.
          schema: { $ref: '#/components/schemas/JobDelay' }
        - name: begun
          in: query
          description: >-
            If false, the jobs return to the queue immediately, and no attempt is counted. It cannot
            then be combined with `delay`, `error` or `retry`.
          schema: { type: boolean, default: true }
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobFailureReport' }
            example: { tokens: [1f0c9a5e3b7d42a80000000001c4e1d2.1.6e6f646531] }
      responses:
        '200':
          description: At least one job was released.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JobTokensResult' }
              example: { done: 1, expired: [] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/LeaseExpired' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/dead:
    get:
      operationId: listDeadJobs
      summary: 'Dead letters: jobs that have run out of attempts or time'
      description: >-
        Dead letters stay until they are retried or discarded, and count towards the queue's limit.
        For the next page, set `after` to the last `id`. The permission `read` is enough to see
        their payloads.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: after
          in: query
          description: Only dead letters with a higher id.
          schema: { $ref: '#/components/schemas/JobId' }
        - name: limit
          in: query
          description: The maximum number of dead letters to return.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 100 }
      responses:
        '200':
          description: The dead letters, in the order of their ids.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeadJobs' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/retry:
    post:
      operationId: retryDeadJobs
      summary: Retry dead letters
      description: >-
        The jobs get a full set of attempts, and their `ttl` starts again. Requires the permission
        `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/DeadJobsRequest' }
            example: { all: true }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeadJobsResult' }
              example: { queue: orders, done: 3, unknown: [], left: 0 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/discard:
    post:
      operationId: discardDeadJobs
      summary: Delete dead letters of a queue
      description: This cannot be undone. Requires the permission `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/DeadJobsRequest' }
            example: { all: true }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/DeadJobsResult' }
              example: { queue: orders, done: 3, unknown: [], left: 0 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/cancel:
    post:
      operationId: cancelJobs
      summary: Delete jobs in any state
      description: >-
        If a job is running, its worker finds out when it next extends the lease. Requires the
        permission `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobIds' }
            example: { ids: [1f0c9a5e3b7d42a80000000001c4e1d2] }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SteeredJobs' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/run:
    post:
      operationId: runJobs
      summary: Make delayed jobs due now
      description: This also skips the back-off after a failure. Requires the permission `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobIds' }
            example: { ids: [1f0c9a5e3b7d42a80000000001c4e1d2] }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SteeredJobs' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/free:
    post:
      operationId: freeJobs
      summary: Revoke the leases of running jobs
      description: >-
        This counts as a failed attempt, without a back-off. A worker that is still alive continues
        to run its job. Requires the permission `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JobIds' }
            example: { ids: [1f0c9a5e3b7d42a80000000001c4e1d2] }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/SteeredJobs' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/purge:
    post:
      operationId: purgeQueue
      summary: Delete the jobs of a queue
      description: |
        Dead letters, damaged jobs and settings are kept, and so are jobs added after the `cutoff`.
        A holder that is down deletes its copies when it returns. Requires the permission `operate`,
        which a token for a queue does not grant.

        A job that is added within 50 ms after the `cutoff` may be deleted too. While the response
        has `"more":true`, repeat the request at the same node with its `cutoff`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: false
        content:
          application/json:
            schema: { $ref: '#/components/schemas/PurgeRequest' }
            example: { states: [delayed] }
      responses:
        '200':
          description: The result.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/PurgedJobs' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }

  /queues/{name}/settings:
    get:
      operationId: getQueueSettings
      summary: The settings of a queue
      description: >-
        All settings are optional. The queue's two holders store them. While both are unreachable,
        other members may use the defaults and ignore a pause, and this request may return 503 until
        a holder returns or is forgotten.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      responses:
        '200':
          description: The settings that have been set.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueueSettings' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        default: { $ref: '#/components/responses/Problem' }
    patch:
      operationId: changeQueueSettings
      summary: Change a queue's settings, or pause it
      description: >-
        Null removes a setting. New defaults for jobs apply to the jobs that are added from now on.
        Requires the permission `operate`. While both holders of the queue are unreachable, it may
        return 503, as `GET` does.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/QueueSettingsChange' }
            example: { lease: 5m, attempts: 10 }
      responses:
        '200':
          description: The settings after the change.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueueSettings' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        '507': { $ref: '#/components/responses/TooManyQueues' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: deleteQueueSettings
      summary: Remove all settings of a queue
      description: >-
        This also resumes a paused queue. The jobs are kept. Requires the permission `operate`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      responses:
        '200':
          description: The settings are removed.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueueSettings' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoHolder' }
        '507': { $ref: '#/components/responses/TooManyQueues' }
        default: { $ref: '#/components/responses/Problem' }

  /jobs/drain:
    post:
      operationId: drainJobs
      summary: Hand this node's jobs over to other members
      description: >-
        The node stops holding queues until `POST /jobs/resume` or a restart. It responds when
        nothing more can be handed over, or after `timeout`. Requires the permission `operate`.
      tags: [queues]
      parameters:
        - name: timeout
          in: query
          description: How long to wait before responding. The default is `30s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
      responses:
        '200':
          description: The jobs that remain on this node.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Holding' }
              example: { holding: false, jobs: 0, onlyHere: 0 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /jobs/resume:
    post:
      operationId: resumeJobs
      summary: Hold queues again after a drain
      description: Requires the permission `operate`.
      tags: [queues]
      responses:
        '200':
          description: Whether the node holds queues now.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Holding' }
              example: { holding: true, jobs: 0, onlyHere: 0 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /backup:
    post:
      operationId: downloadBackup
      summary: Back up the node's data while it runs
      description: |
        Returns a SQLite database with a consistent snapshot of the node's journal (`--data-dir`).
        It includes neither the keyring nor the announced hostnames; a gateway recovers those
        hostnames from the cluster. To restore it, save it as `journal.sqlite` in an empty data
        directory and start a node there. Requires the permission `operate`, because the backup
        contains every message.

        A node makes one backup at a time, and needs free disk space equal to the size of its data,
        plus 8 to 64 MiB. Use `Content-Length` to check that your copy is complete. The backup is
        cancelled after an hour, or if too much is written while it runs.
      tags: [node]
      responses:
        '200':
          description: The database.
          content:
            application/vnd.sqlite3:
              schema: { type: string, format: binary }
            # The same to generators of clients, of which some know no other type of bytes.
            application/octet-stream:
              schema: { type: string, format: binary }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/NoJournal' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429':
          description: '`overloaded`: another backup is in progress.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /events:
    get:
      operationId: watchEvents
      summary: Stream events (server-sent events)
      description: |
        An endless `text/event-stream` (HTML Living Standard), whose content type specifies the
        charset UTF-8. `event:` is the type, and `data:` is JSON. `id:` is a number that increases
        by one with each event while the node runs, including events that you filter out. The JSON
        escapes every character that a client might treat as a line break, including U+0085, U+2028
        and U+2029.

        - `member-join`, `member-update`, `member-suspect`, `member-alive`, `member-dead`,
          `member-leave`: a `MemberEvent`, in the order in which this node saw them.
        - `receipt`: a copy of a message from this node has changed its status after the response.
          It contains the message's `id`, and the `result` as in `GET /send/{id}`.
        - `ping`, `pong`: a `Message` of the ping/pong demo. `message`: any other message. A payload
          above 16 KiB is omitted; read it from the inbox at `seq`.
        - `user-event`: a `UserEvent`, which an application has published to all members
          (`POST /events/{name}`).
        - `service-update`: a `ServiceEvent`, when an instance appears, changes or is removed.
        - `gap`: a `Gap`, for requested events that are no longer available. The stream continues
          from its `id` with the remaining events.

        A `gap` has one of these reasons:

        - `forgotten`: newer events have replaced them. The node keeps 10,000 events, up to 16 MiB,
          in each of these groups: messages; pings and pongs; receipts; user events; and changes of
          members and services. With `undelivered`, user events may have been lost before they
          reached this node, for example because a member died. Such a gap has its own number, and
          goes to the clients that read `user-event`.
        - `restarted`: the node has restarted. You have missed no event if your previous stream
          ended with the comment `end of run N`, and this one begins with `follows run N`.
        - `unknown-number`: this node has never used that number, so it cannot tell whether events
          are missing.
        - `too-slow`: the client reads too slowly, and the stream closes. Reconnect with the `id`.

        **Resuming.** Save the last `id`, and send it as `Last-Event-ID` or `after`, so that you
        neither miss an event nor receive one twice. Without either, the stream begins with the next
        event. Its first block contains `retry:` and, unless a gap follows, `id:`. Every 15 s, a
        comment and an `id:` report the stream's position, including filtered events.

        After a restart, the numbers jump, like those of `/messages`, but the two sequences are
        separate. The node disconnects a client that reads nothing for 30 s. A client that closes
        its sending side counts as disconnected.

        A local user without the permission `read` must limit `types` to member and service events.
      tags: [cluster]
      parameters:
        - name: after
          in: query
          description: >-
            The number of the last event that you have seen; 0 returns all events that the node
            keeps. `Last-Event-ID` takes precedence.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795384800000000
        - name: types
          in: query
          description: Only events of these types. Repeatable.
          schema:
            type: array
            minItems: 1
            items: { $ref: '#/components/schemas/EventType' }
          style: form
          explode: false
          example: [member-join, member-dead]
        - name: name
          in: query
          description: >-
            Only user events with this name, plus any other events that `types` lists. A trailing
            `*` matches a prefix. Repeatable.
          schema: { type: array, items: { type: string, minLength: 1 } }
          style: form
          explode: true
        - name: Last-Event-ID
          in: header
          description: >-
            The number of the last event that you have seen, or empty if there is none. Browsers
            send this header automatically.
          schema: { type: string, pattern: '^[0-9]{0,19}$' }
          example: '1795384800000000'
        - $ref: '#/components/parameters/Peek'
      responses:
        '200':
          description: The stream.
          content:
            text/event-stream:
              schema: { $ref: '#/components/schemas/Event' }
              example:
                event: message
                id: '1795384800000042'
                data: '{"seq":1795384800000007,"receivedAt":"2026-11-22T22:00:01.250Z","from":"node2","via":"lane","bytes":2,"text":"hi","base64":"aGk="}'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /subscriptions:
    get:
      operationId: listSubscriptions
      summary: List the names that clients of this node subscribe to
      description: >-
        Counts the open streams of `/events/{name}`, and those of `/events` that select user events
        by `name` or `types`.
      tags: [messages]
      responses:
        '200':
          description: The subscriptions, sorted by name.
          content:
            application/json:
              schema:
                type: object
                required: [subscriptions]
                properties:
                  subscriptions:
                    type: array
                    items:
                      type: object
                      required: [name, subscribers]
                      properties:
                        name: { type: string, description: 'A name, or a prefix with `*`.' }
                        subscribers: { type: integer }
              example: { subscriptions: [{ name: 'cache.*', subscribers: 2 }] }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /events/{name}:
    get:
      operationId: subscribe
      summary: Subscribe to events by name or prefix (server-sent events)
      description: |
        An endless `text/event-stream`. User events have no type, so an `EventSource` passes them to
        `onmessage`; their `data:` is a `UserEvent`. The only other type is `gap`, with a `Gap`. It
        means that you may have missed events, and should rebuild your state.

        Without `Last-Event-ID`, the stream begins with the gap `new`. With an id from this node, it
        resumes after that event. With any other id, it begins with the gap `unknown-number`, and
        only new events follow. The other reasons, the charset and the limits are the same as for
        `GET /events`.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: An event name, or a prefix followed by `*`.
          schema:
            type: string
            minLength: 1
            maxLength: 255
            pattern: '^(?!_serf_)[^*\x00-\x1F\x7F]*\*?$'
          example: deploy
        - name: Last-Event-ID
          in: header
          description: >-
            The `id:` of the last event that you have seen. Client libraries send it automatically.
          schema: { type: string }
          example: 116kaks-1795384800000042
      responses:
        '200':
          description: The stream.
          content:
            text/event-stream:
              schema:
                type: object
                required: [id, data]
                properties:
                  event: { type: string }
                  id: { type: string }
                  data: { type: string }
                  retry: { type: integer }
              example:
                id: 116kaks-1795384800000043
                data: '{"at":"2026-11-22T22:00:01.250Z","name":"cache.drop","from":"web1","bytes":2,"text":"17","base64":"MTc="}'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: sendEvent
      summary: Publish an event to all members
      description: |
        An event has a name and a payload. The body is the payload, regardless of its content type.
        Every member, including this node, receives the event once and passes it to the subscribers
        of that name. It also appears in `/events` as a `user-event`.

        In a Serf cluster (`pingd --serf`), this is a Serf event, so Serf agents receive it too. The
        name and payload are then limited to about 480 bytes together, and the request waits up to
        8 s if gossip has a backlog. While 256 events are waiting to be gossiped, further ones wait
        or return 429. A member that is new or was down receives roughly the cluster's newest 512
        events. A node that restarts without `--data-dir` receives only later events, and its
        subscribers receive a `gap`.

        In other clusters, the event goes to all pingd nodes with lanes, and the payload is limited
        to 16 KiB. Each sender's events arrive in order. A member that was down receives the events
        that it missed from each sender's newest 4,096, unless the sender has stopped; otherwise its
        clients receive a `gap` (see `docs/operate/failures.md`). A new member receives only later
        events. A node that is cut off continues to accept events, and delivers them when it
        reconnects.

        In the last moment of a stop, the node returns 503 `shutting-down`, so that no local
        subscriber misses an accepted event.
      tags: [messages]
      parameters:
        - { $ref: '#/components/parameters/EventName' }
        - name: coalesce
          in: query
          description: >-
            Whether only the newest event with this name matters. The handlers of Serf agents then
            skip older ones.
          schema: { type: boolean }
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        description: The payload.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: v1.2
      responses:
        '202':
          description: The event is being sent.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/EventResult' }
              example: { name: deploy, bytes: 4, members: 4 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409':
          description: '`idempotency-key-in-flight` or `idempotency-key-interrupted`.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '413': { $ref: '#/components/responses/TooLongForAll' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422':
          description: '`idempotency-key-reused`: the key belongs to a different request.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '429':
          description: >-
            `overloaded`: gossip cannot carry events this fast, or too many requests with an
            idempotency key are in progress. The event was not sent.
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /queries/{name}:
    post:
      operationId: askQuery
      summary: Query all members and collect their answers
      description: |
        A query has a name and a payload. The body is the payload, regardless of its content type.
        The applications at each member, including this node, answer it through `/queries/next`. In
        a Serf cluster, the handlers of Serf agents answer too. The query completes when all members
        have answered, or after `timeout`. `silent` lists the members that did not answer.

        With `Accept: application/x-ndjson`, each answer is streamed as one line as soon as it
        arrives. The last line is `{"silent":[…]}`; if it is missing, the stream was interrupted.
        The charset and escaping are the same as for `GET /events`.

        In a Serf cluster, the payload and filters are limited to about 900 bytes together, and an
        answer to about 980. In other clusters, the query goes to the pingd nodes with lanes. Each
        answer is then limited to 1 MiB, and all answers together to 16 MiB. A query cannot be named
        `next`.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: >-
            The query's name, at most 255 bytes. Names that begin with `_serf_` are reserved for
            Serf.
          schema:
            type: string
            minLength: 1
            maxLength: 255
            pattern: '^(?!_serf_|next$)[^\x00-\x1F\x7F]+$'
          example: load
        - name: to
          in: query
          description: Query this member. Repeatable. By default, all members are queried.
          schema: { type: array, items: { type: string, minLength: 1 } }
          style: form
          explode: true
          example: [node2]
        - name: meta
          in: query
          description: >-
            Query only members with this tag: `meta=role=db`, or `meta.role=db`. If repeated, a
            member must have all of them.
          schema: { type: array, items: { type: string, pattern: '^[^=]+=' } }
          style: form
          explode: true
          example: [role=db]
        - $ref: '#/components/parameters/ChosenService'
        - name: timeout
          in: query
          description: >-
            How long to wait for answers, from `1ms` to `60s`. The default is `10s`. In a Serf
            cluster, the default depends on the cluster's size, as in Serf: `3200ms` for up to 9
            members.
          schema:
            type: string
            pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
          example: 5s
        - name: relay
          in: query
          description: >-
            In a Serf cluster, the number of other members that also relay each answer, in case a
            packet is lost.
          schema: { type: integer, minimum: 0, maximum: 8, default: 0 }
      requestBody:
        description: The payload.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: ''
      responses:
        '200':
          description: The answers.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/QueryResult' }
              example:
                name: load
                answers:
                  - { from: node1, ms: 1.204, bytes: 4, text: '0.42', base64: MC40Mg== }
                failed: []
                silent: [node2]
            application/x-ndjson:
              schema:
                description: Each line is one of these.
                oneOf:
                  - { $ref: '#/components/schemas/QueryAnswer' }
                  - { $ref: '#/components/schemas/QueryEnd' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: >-
            `unknown-member`: no member has one of the names in `to`. The query was not sent.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: No member is called "node7"; nothing was sent.
                code: unknown-member
                retryable: false
                members: [node7]
        '409':
          description: >-
            `member-not-alive`: a member in `to` is dead or has left. The query was not sent.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: '"node2" is dead or left; nothing was sent.'
                code: member-not-alive
                retryable: true
                members: [node2]
        '413': { $ref: '#/components/responses/TooLongForAll' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429':
          description: '`overloaded`: this node already has 64 queries in progress.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Too Many Requests
                status: 429
                detail: 64 queries of this node are already in progress.
                code: overloaded
                retryable: true
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /queries/next:
    get:
      operationId: takeQuery
      summary: Get the next query for this node's application
      description: |
        Leases the oldest query that no other client holds. Answer it with `/queries/{id}/answer`
        before `leaseUntil`. Otherwise it goes to the next client, and is leased at most three
        times.

        The node keeps queries for an application while it polls for their name, and for 30 s after
        that poll's `wait` expires. Other queries are not answered. `HEAD` leases nothing.
      tags: [messages]
      parameters:
        - name: names
          in: query
          description: A comma-separated list of query names. By default, all queries.
          schema: { type: string, minLength: 1 }
          example: load,uptime
        - name: wait
          in: query
          description: How long to wait for a query, at most `5m`.
          schema: { $ref: '#/components/schemas/Duration' }
          example: 30s
        - name: lease
          in: query
          description: How long the lease lasts, from `1s` to `5m`. The default is `30s`.
          schema:
            type: string
            pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
          example: 30s
      responses:
        '200':
          description: A query.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/TakenQuery' }
              example:
                id: 8f14e45fceea167a5a36dedd4bea2543
                name: load
                from: node1
                deadline: '2026-11-22T22:00:04.450Z'
                attempt: 1
                leaseUntil: '2026-11-22T22:00:31.250Z'
                limit: 1048576
                bytes: 0
                text: ''
                base64: ''
        '204': { description: No query arrived in time. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429':
          description: '`busy`: clients are polling for too many different queries.'
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /queries/{id}/answer:
    post:
      operationId: answerQuery
      summary: Answer a query
      description: >-
        The body is the answer. With `status=failed`, the body is an error message in UTF-8, and the
        sender of the query sees its first 4 KiB. Members of a Serf cluster do not receive that
        message.
      tags: [messages]
      parameters:
        - name: id
          in: path
          required: true
          description: The `id` of the lease.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: 8f14e45fceea167a5a36dedd4bea2543
        - { name: status, in: query, schema: { type: string, enum: [ok, failed], default: ok } }
      requestBody:
        description: Limited to the query's `limit`, in bytes.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: '0.42'
      responses:
        '204': { description: The answer is being sent. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '404':
          description: No query with this id was leased, or the node has forgotten it.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: 'No worker has taken a query with this id.'
                code: unknown-call
                retryable: false
        '409':
          description: >-
            The lease has expired (`lease-over`), the query already has an answer
            (`already-answered`), or the query has timed out (`call-over`).
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: 'The lease has ended, so another worker gets the query.'
                code: lease-over
                retryable: false
        '413':
          description: The answer is longer than the query's `limit`. You can send a shorter one.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Content Too Large
                status: 413
                detail: 'The message is larger than 984 bytes, the limit for this way of sending.'
                code: payload-too-large
                retryable: false
                limit: 984
        default: { $ref: '#/components/responses/Problem' }

  /rpc/{member}/{method}:
    post:
      operationId: callMethod
      summary: Call a method on a member
      description: |
        The request body is passed to the method, regardless of its content type, and the response
        body is the reply. `ping`, `echo` and `self` are built into every node with lanes, including
        this one. `ping` replies with an empty body, and `echo` with the request body. `self`
        returns the member's own `/self`, without `permissions`; the permission `send` is enough to
        call it. The member's application serves all other methods through `/rpc/next`. A method
        cannot be named `reply`.

        Methods that begin with `pingd.` are reserved for nodes, and return 403 `not-permitted`. The
        exceptions are `pingd.read` and `pingd.view`, which require the permission `read`, and
        `pingd.forget` and `pingd.keys`, which require `operate`.

        `timeout` covers the whole call. If the client disconnects, the call is cancelled. A call is
        sent only once, and is not retried at another member. After `deadline`, `call-lost` or
        `node-unresponsive`, it may or may not have been executed. It was not executed after
        `unknown-member`, `unknown-method`, `member-not-alive`, `body-too-large`,
        `payload-too-large`, `busy`, `no-lane`, `unreachable`, `shutting-down` or
        `members-not-known`.
      tags: [messages]
      parameters:
        - name: member
          in: path
          required: true
          description: >-
            A member's name, or `*` to let the parameters choose a member, by default the nearest.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node2
        - name: method
          in: path
          required: true
          description: The name of the method, at most 255 bytes.
          schema: { type: string, minLength: 1, maxLength: 255, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: add
        - name: timeout
          in: query
          description: How long the caller waits.
          schema: { $ref: '#/components/schemas/SendTimeout' }
        - name: near
          in: query
          description: >-
            Call the nearest member. Use it with `*` instead of the member's name:
            `/rpc/*/get?near=1&meta.role=cache` calls the nearest member with that tag.
          schema: { type: integer, const: 1 }
        - name: owner
          in: query
          description: >-
            Call the owner of this key, as in `/owner`. Use it with `*`, and not with `near`.
          schema: { type: string, minLength: 1 }
        - $ref: '#/components/parameters/ChosenService'
        - $ref: '#/components/parameters/ChosenTags'
      requestBody:
        description: At most 1 MiB, of any type.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: '1 2'
      responses:
        '200':
          description: >-
            The reply, at most 1 MiB. If the path contains `*`, the header `Pingd-Member` identifies
            the chosen member. If the reply was relayed through a third member, `Pingd-Detour`
            identifies that member.
          content:
            application/octet-stream:
              schema: { type: string, format: binary }
              example: '3'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '404':
          description: >-
            `unknown-member`: there is no such member. `unknown-method`: no application at that
            member serves the method.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: 'No program on "node2" serves the method "add"; nothing was done.'
                code: unknown-method
                retryable: false
        '409':
          description: The member is dead or has left.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: '"node2" is dead or left; nothing was sent.'
                code: member-not-alive
                retryable: true
        '413':
          description: The body is larger than this node or the member accepts.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Content Too Large
                status: 413
                detail: 'The body is larger than the member accepts.'
                code: payload-too-large
                retryable: false
        '429':
          description: The member has too many calls, or is about to stop. Nothing was done.
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Too Many Requests
                status: 429
                detail: '"node2" has too many calls, or is restarting; nothing was done.'
                code: busy
                retryable: true
        '502':
          description: |
            - `application-failed`: the application reported an error, and `detail` contains its
              message
            - `no-lane`: the member does not support calls
            - `unreachable`: the member could not be reached
            - `call-lost`: the member restarted, is dead, or cancelled the call
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Bad Gateway
                status: 502
                detail: 'There is no such customer.'
                code: application-failed
                retryable: false
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        '504':
          description: No reply arrived in time. The call may have been executed.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Gateway Timeout
                status: 504
                detail: '"node2" did not respond in time; the call may have been carried out.'
                code: deadline
                retryable: false
        default: { $ref: '#/components/responses/Problem' }

  /rpc/next:
    get:
      operationId: takeCall
      summary: Get the next call for this node's application
      description: |
        Leases the oldest call that no other client holds. Reply with `/rpc/{id}/reply` before
        `leaseUntil`. Otherwise the call goes to the next client, with a new id, so it can be
        executed more than once if the lease is too short. After three leases, the caller receives
        `application-failed`.

        A method is available while an application polls for it, and for 30 s after that poll's
        `wait` expires. Calls to other methods return `unknown-method`, except during a node's first
        7 s, when they wait for a worker. `HEAD` leases nothing.
      tags: [messages]
      parameters:
        - name: methods
          in: query
          description: A comma-separated list of method names. By default, all methods.
          schema: { type: string, minLength: 1 }
          example: add,multiply
        - name: wait
          in: query
          description: How long to wait for a call, at most `5m`.
          schema: { $ref: '#/components/schemas/Duration' }
          example: 30s
        - name: lease
          in: query
          description: How long the lease lasts, from `1s` to `5m`. The default is `30s`.
          schema:
            type: string
            pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
          example: 30s
      responses:
        '200':
          description: A call.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Call' }
              example:
                id: 8f14e45fceea167a5a36dedd4bea2543
                method: add
                from: node1
                deadline: '2026-11-22T22:00:11.250Z'
                attempt: 1
                leaseUntil: '2026-11-22T22:00:31.250Z'
                bytes: 3
                text: '1 2'
                base64: MSAy
        '204': { description: No call arrived in time. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429':
          description: '`busy`: clients are polling for too many different methods.'
          headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Too Many Requests
                status: 429
                detail: 'The workers of this node serve too many different methods.'
                code: busy
                retryable: true
        default: { $ref: '#/components/responses/Problem' }

  /rpc/{id}/reply:
    post:
      operationId: answerCall
      summary: Reply to a call
      description: >-
        The body is the reply. With `status=failed`, the body is an error message in UTF-8, and the
        caller sees its first 4 KiB.
      tags: [messages]
      parameters:
        - name: id
          in: path
          required: true
          description: The `id` of the lease.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: 8f14e45fceea167a5a36dedd4bea2543
        - name: status
          in: query
          description: Whether the application executed the call successfully.
          schema: { type: string, enum: [ok, failed], default: ok }
      requestBody:
        description: At most 1 MiB, of any type.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: '3'
      responses:
        '204': { description: The reply is being sent. }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '404':
          description: No call with this id was leased, or the node has forgotten it.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: 'No worker has taken a call with this id.'
                code: unknown-call
                retryable: false
        '409':
          description: >-
            The lease has expired (`lease-over`), the call already has a reply (`already-answered`),
            or the caller has stopped waiting (`call-over`).
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Conflict
                status: 409
                detail: 'The lease has ended, so another worker gets the call.'
                code: lease-over
                retryable: false
        '413':
          description: The reply is larger than allowed.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Content Too Large
                status: 413
                detail: 'The body is larger than 1048576 bytes, the limit of a call.'
                code: payload-too-large
                retryable: false
        default: { $ref: '#/components/responses/Problem' }

  /probes:
    get:
      operationId: listProbes
      summary: Round-trip times of this node's latest probes
      description: |
        Lists the latest probe of each member, in order of completion. A node probes one member per
        probe interval, so in a cluster of n members a value can be n intervals old; `at` gives its
        time.

        `rttMs` is the time from the ping to its ack. It is absent if no direct ack arrived within
        the probe's timeout, which by itself does not make a member suspect. Probes do not change
        the version of the member list.

        Numbers increase by one with each probe, and jump ahead after a restart. To fetch only newer
        probes, set `after` to `last`.
      tags: [cluster]
      parameters:
        - name: after
          in: query
          description: Only probes with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795384800000000
      responses:
        '200':
          description: The probes.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Probes' }
              example:
                probes:
                  - number: 1795384800000007
                    name: node2
                    at: '2026-11-22T22:00:01.250Z'
                    rttMs: 0.412
                  - { number: 1795384800000008, name: node3, at: '2026-11-22T22:00:02.251Z' }
                last: 1795384800000008
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /coordinates:
    get:
      operationId: listCoordinates
      summary: Round-trip times from this node to the members
      description: >-
        In a Serf cluster, each member that this node has probed has a network coordinate, from
        which its latency to any other member is estimated. In other clusters, the list gives the
        median of this node's last three round-trip times to each member.
      tags: [cluster]
      responses:
        '200':
          description: The members.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Coordinates' }
              example:
                self: node1
                estimated: false
                members:
                  - { name: node2, rttMs: 0.412 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /rtt:
    get:
      operationId: getRoundTrip
      summary: The round-trip time between two members
      description: >-
        In a Serf cluster, this is estimated from their coordinates, as in `serf rtt`. In other
        clusters, it is measured by this node, or by one of the two members if that is a pingd node.
      tags: [cluster]
      parameters:
        - name: to
          in: query
          required: true
          description: A member's name.
          schema: { type: string, minLength: 1 }
          example: node2
        - name: from
          in: query
          description: Another member's name. The default is this node.
          schema: { type: string, minLength: 1 }
      responses:
        '200':
          description: The round-trip time.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/RoundTrip' }
              example:
                from: node1
                to: node2
                rttMs: 0.412
                estimated: false
                at: '2026-11-22T22:00:01.250Z'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: >-
            `unknown-member`: no member has that name. `no-round-trip`: the round-trip time is not
            known yet.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Not Found
                status: 404
                detail: >-
                  The round trip between "node2" and "node3" is unknown: neither is a pingd node that
                  probed the other lately.
                code: no-round-trip
                retryable: true
                members: [node2, node3]
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /traffic:
    get:
      operationId: getTraffic
      summary: Request rate, errors and latency of sites, services and instances
      description: >-
        Covers the requests and forwarded connections of the last minute, summed over the members
        that proxy them. The node queries up to 128 members, at most once a second, and waits 1 s
        for them. See `docs/operate/monitoring.md`.
      tags: [cluster]
      responses:
        '200':
          description: The statistics. Services and instances without known requests are omitted.
          content:
            application/json:
              schema:
                type: object
                required: [services, instances, gateways, notKnown, sites, sitesNotKnown, failures]
                properties:
                  services:
                    type: array
                    description: The results as the clients saw them.
                    items: { $ref: '#/components/schemas/TrafficRow' }
                  instances:
                    type: array
                    description: Every attempt, including those that were retried elsewhere.
                    items: { $ref: '#/components/schemas/TrafficRow' }
                  gateways:
                    type: array
                    description: The members that proxied these requests.
                    items: { type: string }
                  notKnown:
                    type: array
                    description: The members that may have proxied more requests.
                    items: { type: string }
                  sites:
                    type: array
                    description: >-
                      The published sites, including those without requests. A gateway's own
                      responses count too, such as a redirect to HTTPS. Each gateway reports up to
                      500 sites.
                    items: { $ref: '#/components/schemas/SiteTraffic' }
                  sitesNotKnown:
                    type: array
                    description: >-
                      Additional members that may have sites or requests that are missing from
                      `sites`.
                    items: { type: string }
                  failures:
                    type: array
                    description: Up to ten failures per service from the last hour, newest first.
                    items: { $ref: '#/components/schemas/FailedRequest' }
              example:
                services:
                  - { service: api, requests: 600, errors: 0, perSecond: 10.5, p50Ms: 4, p99Ms: 25 }
                instances:
                  - service: api
                    member: web2
                    requests: 600
                    errors: 0
                    perSecond: 10.5
                    p50Ms: 4
                    p99Ms: 25
                gateways: [web1]
                notKnown: []
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /requests:
    get:
      operationId: listRequests
      summary: The failed and slow requests of all gateways
      description: |
        Each gateway keeps 1,000 such requests in memory. The node queries up to 128 members, and
        waits 2 s for them. With both `failed` and `slower`, a request is listed if it matches
        either; with neither, all are listed. Requires the permission `read`. See
        `docs/operate/monitoring.md`.

        One kind of request (the same service, status, error and order of magnitude of duration)
        takes at most 100 of a node's entries, and one address or path at most 20 of those. Query
        strings and client addresses are not stored.
      tags: [cluster]
      parameters:
        - name: failed
          in: query
          description: >-
            List requests that returned 4xx or 5xx, were abandoned, or were redirected in a loop.
          schema: { type: boolean }
        - name: slower
          in: query
          description: List requests whose response took this long to begin. The minimum is `500ms`.
          schema: { type: string, minLength: 1 }
          example: 1s
        - name: since
          in: query
          description: >-
            Only requests since this time. Give a duration before now, or an RFC 3339 time that is
            not in the future.
          schema: { type: string, minLength: 1 }
          example: 1h
        - name: limit
          in: query
          description: >-
            The maximum number of requests to return. The oldest requests of the most frequent kind
            are omitted first.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 100 }
      responses:
        '200':
          description: The requests.
          content:
            application/json:
              schema:
                type: object
                required: [requests, complete, notKnown]
                properties:
                  requests:
                    type: array
                    description: Sorted oldest first.
                    items: { $ref: '#/components/schemas/LoggedRequest' }
                  complete:
                    type: boolean
                    description: False if other matching requests may have been omitted.
                  notKnown:
                    type: array
                    description: >-
                      The members that did not report their requests, and the dead gateways.
                    items: { type: string }
              example:
                requests:
                  - at: '2026-11-22T11:30:07.410Z'
                    gateway: web1
                    failed: true
                    host: shop.example.com
                    method: POST
                    path: /orders
                    status: 500
                    durationMs: 12.4
                    repeated: false
                complete: true
                notKnown: []
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /certificates:
    get:
      operationId: listCertificates
      summary: The certificates of this node's public sites
      description: >-
        If this node has a public TLS listener, there is one entry for each hostname that it
        publishes or redirects. See `docs/proxy/certificates.md`.
      tags: [cluster]
      responses:
        '200':
          description: The hostnames, sorted by name.
          content:
            application/json:
              schema:
                type: object
                required: [certificates, gateways]
                properties:
                  certificates:
                    type: array
                    items: { $ref: '#/components/schemas/Certificate' }
                  gateways:
                    type: array
                    description: The live members with `--public-acme` that this node knows.
                    items: { type: string }
              example:
                certificates:
                  - host: example.com
                    source: acme
                    state: valid
                    issuer: Let's Encrypt E7
                    expiresAt: '2027-03-29T08:00:00.000Z'
                    nextOrderAt: '2027-02-27T08:00:00.000Z'
                    gateways: [web1, web2]
                gateways: [web1, web2]
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /certificates/{host}/renew:
    post:
      operationId: renewCertificate
      summary: Order a hostname's certificate now, with a new key
      description: >-
        This gateway places the order regardless of any back-off, and all gateways then serve the
        new certificate. After a failure, they keep retrying. Poll `GET /certificates` for the
        outcome: the order has succeeded when `orderedFingerprint` differs from `replaces`, and has
        failed when `failedBy` is set.
      tags: [cluster]
      parameters:
        - name: host
          in: path
          required: true
          description: A hostname that this node publishes or redirects.
          schema: { type: string, minLength: 1, maxLength: 253, pattern: '^[A-Za-z0-9][A-Za-z0-9.-]*$' }
          example: example.com
      responses:
        '202':
          description: The order has started.
          content:
            application/json:
              schema:
                type: object
                required: [host, limits]
                properties:
                  host: { type: string }
                  replaces:
                    type: string
                    description: The previous `orderedFingerprint`. Absent for a first certificate.
                  limits:
                    type: array
                    description: >-
                      How the order counts against the CA's rate limits, and which gateways it does
                      not reach, in one sentence each.
                    items: { type: string }
              example:
                host: example.com
                replaces: 4f2ba5e6ff37f49d140806b7738d518a225ce48a50167fdc030445a2049b7c89
                limits: ["Its validations have failed 0 times within an hour; Let's Encrypt allows 5."]
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-host`: this node does not publish the hostname.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409':
          description: '`not-ordered`: pingd does not order certificates for this hostname.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /samples:
    get:
      operationId: listSamples
      summary: This node's recent measurements, for charts
      description: >-
        The node takes a sample every 10 s, and keeps the last 6 hours until it stops. Each metric
        is an array with one value per sample, oldest first, and all arrays have the same length.
        There are no samples for times when the process was paused.
      tags: [node]
      parameters:
        - name: since
          in: query
          description: >-
            Only samples since this time. Give a duration before now, or an RFC 3339 time that is
            not in the future.
          schema: { type: string, minLength: 1 }
          example: 3h
      responses:
        '200':
          description: The samples.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Samples' }
              example:
                from: '2026-11-22T10:00:10.000Z'
                seconds: [0, 10]
                alive: [5, 4]
                suspect: [0, 0]
                dead: [0, 1]
                receivedPerSecond: [12.4, 0]
                sentPerSecond: [3.1, 0.2]
                dropped: [0, 2]
                rttMedianMs: [0.412, null]
                rttSlowestMs: [1.903, null]
                cpuPercent: [0.07, 0.08]
                residentBytes: [17301504, 17301504]
                servedPerSecond: [41.3, 38.9]
                refusedPerSecond: [0.4, 0.2]
                failedPerSecond: [0, 2.1]
                gonePerSecond: [0.1, 0]
                backlogs: [{ queue: orders, waiting: [null, 17] }]
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /broadcast:
    post:
      operationId: broadcastMessage
      summary: Send a small message to the other members, without waiting
      description: |
        Every other live pingd node receives the message once, over a lane. Members without lanes
        receive it in a packet, but only the few that gossip reaches: by default, 4 times the number
        of digits in the cluster's size. This node does not receive its own broadcast.

        The node responds as soon as the message is queued. If you need to know who received it, use
        `POST /send`. To also reach members that are down, use `POST /events/{name}`.
      tags: [messages]
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        description: >-
          Limited to about 1,390 bytes: the packet size, minus the overhead of the label and
          encryption.
        content:
          application/json:
            schema: { $ref: '#/components/schemas/BroadcastRequest' }
            examples:
              ping:
                value: { key: ping, value: 0 }
              text:
                value: { text: cache 17 is stale }
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '202':
          description: The message is queued, if there are other members.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/BroadcastResult' }
              example: { id: 01M81B7BV0ZN5FAHMQ2S0N5T2Q, bytes: 24, members: 4 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409':
          description: '`idempotency-key-in-flight` or `idempotency-key-interrupted`.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '413':
          description: >-
            `payload-too-large`: the payload does not fit into one gossip packet. `body-too-large`:
            the body is too large. `limit` is the maximum size in bytes.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Content Too Large
                status: 413
                detail: The message is larger than 1390 bytes, the limit for this way of sending.
                code: payload-too-large
                retryable: false
                limit: 1390
        '415':
          description: '`unsupported-media-type` or `unsupported-content-coding`.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '422':
          description: '`idempotency-key-reused`: the key belongs to a different request.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '429':
          description: '`overloaded`: too many broadcasts are waiting.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /proxy/{member}/{path}:
    parameters:
      - name: member
        in: path
        required: true
        description: The member's name, percent-encoded.
        schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
        example: node2
      - name: path
        in: path
        required: true
        description: >-
          The path at the application. It can have any number of segments, with unescaped slashes,
          as in `/proxy/node2/static/index.html`. OpenAPI cannot describe that, so generated clients
          escape the slashes, and the application then receives `%2F`.
        schema: { type: string }
        example: index.html
    get:
      operationId: getProxy
      summary: Proxy a request to a member's application
      description: |
        Proxies any method, path and query to the application at the member's `--upstream`. The
        response has the application's status, headers, body and trailers. Bodies are streamed in
        both directions, and have no size limit. `path` can have any number of segments, and is
        passed on unchanged. With `Upgrade`, the connection switches to another protocol, such as
        WebSocket. See `docs/proxy/proxy.md`.

        **Request headers.** The application receives these:

        - `Host` is the application's own address, unless its node has `--proxy-keep-host`.
          `Origin`, `Referer` and `Destination` are rewritten to match, with `https` if the client
          or the application uses TLS.
        - `Forwarded` and the `X-Forwarded-…` headers (`Host`, `Proto`, `Prefix` and `For`) describe
          the client's request. If the client has a public address, its own are removed first.
        - `X-Request-Id` is the client's, or a new one.
        - Each node adds itself to `Via`, so nginx compresses only with `gzip_proxied any`.

        **Removed headers.** Hop-by-hop headers are removed, and so is `Authorization` if this node
        uses tokens. pingd also removes the following, both here and at public listeners, including
        spellings with `_` or `.` in place of `-`:

        - Headers about the client: `Forwarded`, `Forwarded-For`, `X-Forwarded`, `X-Forwarded-*`,
          `X-Original-Forwarded-For`, `X-Real-IP`, `Client-IP`, `X-Client-IP`, `True-Client-IP`,
          `X-Cluster-Client-IP`, `X-Scheme`, `X-Url-Scheme` and `Front-End-Https`. They are kept if
          they come from a private address here, or from a `--public-trusted-proxy` at a public
          listener. A proxy in front must therefore set or remove each of them.
        - Headers about the path: `X-Original-URL`, `X-Original-URI`, `X-Rewrite-URL`,
          `X-Script-Name`, and CGI variables such as `SCRIPT_NAME`, `PATH_INFO` and `REMOTE_USER`.
          They are kept only here, from a private address, and only if the application's node has no
          `--proxy-path`.
        - `Proxy`, `Proxy-*` and pingd's internal headers. A public listener also removes all
          `Pingd-*` and `X-Forwarded-Prefix`.
        - Trailers that have one of these names, repeat a header, or must be known before the body,
          such as `Authorization`.
        - The protocols `h2c`, `h2`, `HTTP` and `TLS` in `Upgrade`, because they could carry
          unfiltered requests.

        **Response headers.** `Location`, `Content-Location`, `Refresh`, `Service-Worker-Allowed`
        and the path of each cookie are rewritten to point below `/proxy/{member}/`. Cookies lose
        their domain, and `Alt-Svc` is removed. Browsers reject a `__Host-` cookie whose path was
        changed, so use `__Secure-`. If the response was relayed through a third member,
        `Pingd-Detour` identifies that member.

        **Paths and links.** Links that begin with a slash work only if the application knows its
        prefix: it must read `X-Forwarded-Prefix`, or have a setting such as Django's
        `FORCE_SCRIPT_NAME`. Rails and Next.js need `--proxy-keep-host`. If only the client uses
        TLS, the application must trust `X-Forwarded-Proto`, or its check of `Origin` fails.
        `--proxy-path` compares whole segments of the normalised path, and the application then
        receives that path. An ambiguous path, such as one with an escaped slash, then returns 403.

        **Browsers.** A proxied page cannot use this API. A browser that opens it on loopback is
        redirected to `proxy.localhost` with 307. At the API's own origin, responses have a
        `sandbox` policy. With `--proxy-listen`, only that listener serves this route, and the
        applications of all members share its origin, but not their cookies. If the node uses
        tokens, a browser prompts for a login there: enter any user name, and the token as the
        password.

        **Limitations.** `CONNECT` is not supported, nor are interim responses other than 100 and
        101. After an NTLM or Negotiate login, the connection to the application is never reused for
        another client, so each request needs its own login.

        **Failures.** If the client disconnects or closes its sending side, the request is
        cancelled. If the application fails during a response, the client sees an incomplete body.
        After `call-lost`, `bad-upstream-answer`, `broken-answer`, `upstream-timeout` or `timeout`,
        the application may have executed the request, and `retryable` is true only for idempotent
        methods. After any other error, the application has not seen the request.
      tags: [messages]
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/ProxyNotFound' }
        '409': { $ref: '#/components/responses/ProxyNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    post:
      operationId: postProxy
      summary: Proxy a POST to a member's application
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/ProxyNotFound' }
        '409': { $ref: '#/components/responses/ProxyNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    put:
      operationId: putProxy
      summary: Proxy a PUT to a member's application
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/ProxyNotFound' }
        '409': { $ref: '#/components/responses/ProxyNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    patch:
      operationId: patchProxy
      summary: Proxy a PATCH to a member's application
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/ProxyNotFound' }
        '409': { $ref: '#/components/responses/ProxyNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    delete:
      operationId: deleteProxy
      summary: Proxy a DELETE to a member's application
      description: See GET. All other methods are proxied too.
      tags: [messages]
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/ProxyNotFound' }
        '409': { $ref: '#/components/responses/ProxyNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }

  /services:
    get:
      operationId: listServices
      summary: The services of the cluster
      description: >-
        Lists every service that a member announces (`--service`), with its instances as this node
        sees them. See `docs/proxy/services.md`.
      tags: [cluster]
      responses:
        '200':
          description: The services, sorted by name.
          content:
            application/json:
              schema:
                type: object
                required: [services]
                properties:
                  services: { type: array, items: { $ref: '#/components/schemas/Service' } }
                  notKnown:
                    type: array
                    description: The members whose latest instances are not known. Usually absent.
                    items: { type: string }
                  complete:
                    type: boolean
                    description: >-
                      False if this is a first node that has not reached any address in its join
                      list, and therefore lists only its own services. Otherwise absent.
              example:
                services:
                  - name: api
                    healthy: 1
                    instances:
                      - member: web2
                        health: healthy
                        since: '2026-12-26T20:41:07.000Z'
                        scheme: http
                        address: '10.0.0.7:3000'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /services/{name}:
    get:
      operationId: getService
      summary: One service
      description: Returns 200 even if no instance is healthy.
      tags: [cluster]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
      responses:
        '200':
          description: The service.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Service' }
              example:
                name: api
                healthy: 1
                instances:
                  - member: web2
                    health: healthy
                    since: '2026-12-26T20:41:07.000Z'
                    scheme: http
                    address: '10.0.0.7:3000'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/MembersNotKnown' }
        default: { $ref: '#/components/responses/Problem' }

  /services/{name}/retire:
    post:
      operationId: retireService
      summary: Stop expecting a service, and remove the sites that it announced
      description: >-
        Clears this node's findings `instance-expired`, `service-crashing` and `redundancy-lost` for
        the service. All gateways stop serving the hostnames that the service announced, except
        those that an instance still announces. A forward, or a site in a gateway's settings,
        continues to expect the service.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
      responses:
        '200':
          description: The node no longer remembers any lost instance of the service.
          content:
            application/json:
              schema:
                type: object
                required: [service, retired]
                properties:
                  service: { type: string }
                  retired:
                    type: boolean
                    description: >-
                      False if the node was not missing any instance of the service, and no site was
                      removed.
                  hostnames:
                    type: array
                    items: { type: string }
                    description: The announced hostnames that the service has released.
                  notKnown:
                    type: array
                    items: { type: string }
                    description: >-
                      The gateways that did not respond, and may still serve one of the hostnames.
              example: { service: api, retired: true }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /services/{name}/proxy/{path}:
    parameters:
      - $ref: '#/components/parameters/ServiceName'
      - name: path
        in: path
        required: true
        description: >-
          The path at the application, with any number of segments, as in `/proxy/{member}/{path}`.
        schema: { type: string }
        example: index.html
      - name: Pingd-Key
        in: header
        description: >-
          Requests with the same key go to the same instance, as long as it is healthy. All nodes
          choose the same instance. If the members have equal weights, it is the one at the key's
          owner.
        schema: { type: string }
        example: user-42
    get:
      operationId: getServiceProxy
      summary: Proxy a request to a healthy instance of a service
      description: |
        Works like `/proxy/{member}/{path}`. The response header `Pingd-Member` identifies the
        member.

        A request that did not reach the application is retried at another instance. One that may
        have reached it is retried only if its method is safe to repeat and no response has begun. A
        request goes to at most five instances, and is retried only while its body fits into a
        buffer of 1 MiB. If all attempts fail, the response is the error from the last instance, or
        from an earlier one that may have executed the request. See `docs/proxy/services.md`.

        With `--proxy-listen`, the hostnames `NAME.localhost` and `NAME.DOMAIN` (`--service-domain`)
        lead to the service without a path prefix. With TLS, the certificate must list each such
        hostname, because clients do not accept `*.localhost`.
      tags: [messages]
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/ServiceNotHTTP' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '503': { $ref: '#/components/responses/NoHealthyInstance' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    post:
      operationId: postServiceProxy
      summary: Proxy a POST to a healthy instance of a service
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/ServiceNotHTTP' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '503': { $ref: '#/components/responses/NoHealthyInstance' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    put:
      operationId: putServiceProxy
      summary: Proxy a PUT to a healthy instance of a service
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/ServiceNotHTTP' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '503': { $ref: '#/components/responses/NoHealthyInstance' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    patch:
      operationId: patchServiceProxy
      summary: Proxy a PATCH to a healthy instance of a service
      description: See GET. All other methods are proxied too.
      tags: [messages]
      requestBody:
        description: Any body.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/ServiceNotHTTP' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '503': { $ref: '#/components/responses/NoHealthyInstance' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }
    delete:
      operationId: deleteServiceProxy
      summary: Proxy a DELETE to a healthy instance of a service
      description: See GET. All other methods are proxied too.
      tags: [messages]
      responses:
        '200': { $ref: '#/components/responses/Relayed' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ProxyNotAllowed' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/ServiceNotHTTP' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ProxyOverloaded' }
        '431': { $ref: '#/components/responses/Problem' }
        '502': { $ref: '#/components/responses/ProxyUnreachable' }
        '503': { $ref: '#/components/responses/NoHealthyInstance' }
        '504': { $ref: '#/components/responses/ProxyTimeout' }
        '508': { $ref: '#/components/responses/ProxyLoop' }
        default: { $ref: '#/components/responses/Relayed' }

  /services/{name}/instances/{id}:
    get:
      operationId: getInstance
      summary: One instance of this node
      description: The instance of a plain `--service NAME=ADDRESS` has the id `default`.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - $ref: '#/components/parameters/InstanceId'
      responses:
        '200': { $ref: '#/components/responses/InstanceDetails' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownInstance' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: registerInstance
      summary: Register an instance at this node, change it, or renew it
      description: >-
        The addresses must be allowed by `--service-register`, which can also restrict the service's
        ports. The instance receives requests once it has passed its health check. Repeat the
        request to renew the `ttl`. A reload or restart removes the registrations that
        `--service-register` no longer allows. See `docs/proxy/services.md` for the rules.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - $ref: '#/components/parameters/InstanceId'
        - name: timeout
          in: query
          description: How long to wait for `settled`. By default, the node responds immediately.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 30s
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Registration' }
            example: { address: 'http://127.0.0.1:3001', check: /healthz, replace: true }
      responses:
        '200': { $ref: '#/components/responses/InstanceDetails' }
        '201': { $ref: '#/components/responses/InstanceDetails' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/RegistrationRefused' }
        '409': { $ref: '#/components/responses/InstanceConflict' }
        '413': { $ref: '#/components/responses/Problem' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: removeInstance
      summary: Drain and remove a registered instance
      description: >-
        The node responds when the open requests have finished, or after `timeout`. In the latter
        case, `open` is above 0, and those requests continue.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - $ref: '#/components/parameters/InstanceId'
        - name: timeout
          in: query
          description: How long to wait for open requests. The default is `30s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 30s
        - name: endStreams
          in: query
          description: >-
            How long to wait before closing WebSockets, and event streams that respond to a GET. The
            default is `15s`.
          schema: { $ref: '#/components/schemas/StreamTime' }
          example: 15s
        - name: crashed
          in: query
          description: >-
            Whether the application has crashed; the node then reports `instance-expired`.
          schema: { type: boolean }
        - name: expected
          in: query
          description: >-
            Whether the application was only stopped, and is expected back. If the service has at
            most one member left, the cluster then reports `redundancy-lost`.
          schema: { type: boolean }
        - name: served
          in: query
          description: >-
            If `false`, `crashed` and `expected` count as a lost instance only if the node has seen
            the instance healthy. Otherwise a crash counts as a failed start, and a stop is ignored.
          schema: { type: boolean }
        - name: stopping
          in: query
          description: >-
            Whether the application is about to be stopped while requests are still open. A response
            that has no length and is not chunked then ends with an error, because it may be
            truncated.
          schema: { type: boolean }
      responses:
        '200': { $ref: '#/components/responses/InstanceDetails' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownInstance' }
        '409': { $ref: '#/components/responses/InstanceConflict' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /services/{name}/drain:
    post:
      operationId: drainService
      summary: Take this node's instances out of rotation
      description: >-
        The instances receive no new requests until `resume`, or until the node restarts. The node
        responds when their open requests have finished, or after `timeout`, in which case `open` is
        above 0. Before it responds, it gossips the change for up to a second.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - name: timeout
          in: query
          description: How long to wait for open requests. The default is `30s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 30s
        - $ref: '#/components/parameters/ChosenInstance'
        - name: persist
          in: query
          description: Whether the drain survives a restart of the node. Requires `--data-dir`.
          schema: { type: boolean }
        - name: endStreams
          in: query
          description: |
            How long to wait before closing WebSockets, event streams that respond to a GET, and
            forwarded TCP connections. By default, forwarded connections are closed at `timeout`,
            and the others stay open.

            A WebSocket is closed with the code 1012. An event stream ends normally if its request
            had `Accept: text/event-stream`, and otherwise with an error. Other upgraded and
            forwarded connections are reset. A streamed response to a POST is not closed.
          schema: { $ref: '#/components/schemas/StreamTime' }
          example: 15s
      responses:
        '200':
          description: The instance.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/OwnInstance' }
              example:
                service: api
                open: 0
                instance:
                  member: web2
                  health: draining
                  since: '2026-12-26T20:41:07.000Z'
                  reason: The instance was taken out.
                  scheme: http
                  address: '10.0.0.7:3000'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /services/{name}/resume:
    post:
      operationId: resumeService
      summary: Put this node's instances back into rotation
      description: >-
        The node responds when a health check that started after this request has passed, or after
        `timeout` with the current health. Before it responds, it gossips the change for up to a
        second. A replaced instance is resumed only if you specify it, or if the node has no other.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - name: timeout
          in: query
          description: How long to wait for a successful health check. The default is `30s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 30s
        - $ref: '#/components/parameters/ChosenInstance'
      responses:
        '200':
          description: The instance.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/OwnInstance' }
              example:
                service: api
                open: 0
                instance:
                  member: web2
                  health: healthy
                  since: '2026-12-26T20:41:07.000Z'
                  scheme: http
                  address: '10.0.0.7:3000'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownService' }
        '409': { $ref: '#/components/responses/Problem' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /self:
    get:
      operationId: getSelf
      summary: This node, its counters and its queues
      tags: [node]
      responses:
        '200':
          description: The node.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Self' }
              example:
                name: node1
                version: 0.3.0
                address: 127.0.0.1:7946
                bind: 127.0.0.1:7946
                http: 127.0.0.1:8946
                uptimeSeconds: 12.345
                incarnation: 1
                healthScore: 0
                protocol: { min: 1, max: 5, current: 2 }
                delegate: { min: 0, max: 0, current: 0 }
                ready: true
                joined: true
                leaving: false
                permissions: [read, send, operate]
                counters: { http-requests: 3, packets-received: 41 }
                queues: { http-connections: 1, http-parked: 0 }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /status:
    get:
      operationId: getStatus
      summary: Problems in the cluster
      description: |
        `promises` reports what was observed about the members, sites, services and queues, and `ok`
        is true only if all promises hold.

        There is one finding for each member that is dead, suspect, or alive but unhealthy, and for
        everything that is down, full, failing or slow at any member. Each finding explains what
        happened, since when, why, and what to do. Members with the same problem share a finding.
        `docs/reference/findings.md` explains the promises and each code.

        A node that is too busy returns its last known status, and `unchecked` then gives the age of
        that status.
      tags: [cluster]
      parameters:
        - name: local
          in: query
          description: Whether to omit the findings of other members.
          schema: { type: boolean }
      responses:
        '200':
          description: >-
            The findings, the most severe first. The status is 200 even if there are problems.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/ClusterStatus' }
              example:
                ok: false
                at: '2026-11-22T10:05:00.000Z'
                node:
                  name: web1
                  version: 0.3.0
                  address: 10.0.0.1:7946
                  uptimeSeconds: 86400.5
                  healthScore: 0
                  ready: true
                counts: { alive: 4, suspect: 0, dead: 1, left: 0 }
                findings:
                  - code: process-ended
                    severity: error
                    member: db-1
                    since: '2026-11-22T10:00:03.120Z'
                    summary: >-
                      db-1 is dead: port 7946 refuses connections; the process has exited, or a
                      firewall rejects them.
                    advice: >-
                      If db-1 does not run on 10.0.0.7, read the end of its log and start it; if it
                      runs, open port 7946 in the firewall.
                    evidence:
                      - A ping over UDP got no response.
                      - web2 was asked to ping it, and got no response either.
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /doctor:
    get:
      operationId: examineCluster
      summary: Test the cluster's network links, and report problems
      description: >-
        Makes the pingd members test their links with small and large packets, over UDP and TCP.
        With up to 64 members, all pairs are tested; in a larger cluster, a sample is. Members that
        are not pingd nodes are only the targets of tests. The members' views of the cluster are
        compared too. There is one finding for each cause, however many links it affects. `silent`
        lists the members that did not respond within `timeout`. A request that arrives during a run
        returns the result of that run.
      tags: [cluster]
      parameters:
        - name: timeout
          in: query
          description: How long to wait for the members. The default is `5s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 5s
        - name: links
          in: query
          description: Whether to include the result of each tested link.
          schema: { type: boolean }
      responses:
        '200':
          description: >-
            The findings, the most severe first. The status is 200 even if there are problems.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Examination' }
              example:
                ok: false
                verdict: wrong
                unchecked: [web3 did not respond to the doctor.]
                at: '2026-11-22T10:05:00.000Z'
                pairsTested: 6
                pairs: 6
                asked: 4
                answered: 3
                silent: [{ member: web3, reason: It did not respond in time. }]
                findings:
                  - code: udp-blocked
                    severity: warning
                    member: db-1
                    since: '2026-11-22T10:00:03.120Z'
                    summary: 'db-1 is alive, but has a problem: it responds over TCP, but not over UDP.'
                    advice: Allow UDP to port 7946 of db-1 (10.0.0.7) in the firewall.
                    evidence: [web1 and web2 found a problem with it.]
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ReadsOverloaded' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /nodes/{name}/{path}:
    get:
      operationId: readNode
      summary: Read another member's API through this node
      description: >-
        Reads one of these paths from another pingd member over a lane, and accepts that path's
        parameters. The response is that member's own, and is limited to 8 MiB. A member whose
        `--http-allow` does not include `read` returns 403, except for `self`.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/NodeName'
        - name: path
          in: path
          required: true
          description: The path at that member, without the leading slash.
          schema:
            type: string
            enum:
              [self, status, members, history, probes, samples, metrics, owner, coordinates, rtt,
               services, outbox, traffic, certificates]
          example: self
      responses:
        '200':
          description: The response of that member.
          content:
            application/json:
              schema: { type: object }
              example: { probes: [], last: 1795384800000008 }
            text/plain; version=0.0.4; charset=utf-8:
              schema: { type: string }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/NodeNotFound' }
        '409': { $ref: '#/components/responses/NodeNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ReadsOverloaded' }
        '502': { $ref: '#/components/responses/NodeNotReadable' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        '504': { $ref: '#/components/responses/NodeTooSlow' }
        default: { $ref: '#/components/responses/Problem' }

  /nodes/{name}/members/{member}:
    get:
      operationId: readMemberOfNode
      summary: One member, as another member sees it
      description: Like `/nodes/{name}/{path}`, for `/members/{member}` of that node.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/NodeName'
        - name: member
          in: path
          required: true
          description: The member's name, percent-encoded, without control characters.
          schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
          example: node3
      responses:
        '200':
          description: The member.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Member' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/NodeNotFound' }
        '409': { $ref: '#/components/responses/NodeNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ReadsOverloaded' }
        '502': { $ref: '#/components/responses/NodeNotReadable' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        '504': { $ref: '#/components/responses/NodeTooSlow' }
        default: { $ref: '#/components/responses/Problem' }

  /nodes/{name}/services/{service}:
    get:
      operationId: readServiceOfNode
      summary: One service, as another member sees it
      description: Like `/nodes/{name}/{path}`, for `/services/{service}` of that node.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/NodeName'
        - name: service
          in: path
          required: true
          description: The name of the service.
          schema: { $ref: '#/components/schemas/ServiceName' }
          example: api
      responses:
        '200':
          description: The service.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Service' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/NodeNotFound' }
        '409': { $ref: '#/components/responses/NodeNotAlive' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '429': { $ref: '#/components/responses/ReadsOverloaded' }
        '502': { $ref: '#/components/responses/NodeNotReadable' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        '504': { $ref: '#/components/responses/NodeTooSlow' }
        default: { $ref: '#/components/responses/Problem' }

  /metrics:
    get:
      operationId: getMetrics
      summary: All metrics, for Prometheus
      description: |
        Returns Prometheus's text format, version 0.0.4, regardless of `Accept`. The values are
        current in every response. If the node's own thread has stopped or does not respond within
        two seconds, `pingd_node_responding` is 0 and the node's metrics are omitted.

        Only a client with the permission `read` sees the names of user events. Other local users
        get the totals under the name `*`.

        `docs/reference/metrics.md` describes the metrics, and `scripts/packaging` has alerts and a
        Grafana dashboard.
      tags: [node]
      responses:
        '200':
          description: The metrics.
          content:
            text/plain; version=0.0.4; charset=utf-8:
              schema: { type: string }
              example: |
                # HELP memberlist_health_score Lifeguard's local health score: 0 is healthy, higher is worse.
                # TYPE memberlist_health_score gauge
                memberlist_health_score 0
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /meta:
    get:
      operationId: getMeta
      summary: This node's tags
      description: |
        Returns the tags set by `--meta`, `PUT` and `PATCH`, and the remaining space. A member's
        metadata is limited to 512 bytes, not counting white space. All members see it in
        `/members`.

        The node itself uses the tag `pingd`, which is not shown here; `reserved` is its size. That
        tag announces the address of the HTTP API, as `"pingd":{"v":1,"http":"host:port"}`. The
        address is omitted if it is a unix socket, or if it is a loopback address and gossip uses a
        different one.

        With `--serf`, the metadata consists of Serf tags, whose values are strings.
      tags: [node]
      responses:
        '200': { $ref: '#/components/responses/Meta' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }
    put:
      operationId: putMeta
      summary: Replace all tags of this node
      description: |
        The node responds when it has announced the change to the cluster, or after `timeout`. In
        the latter case, `told` is false, and the node continues to announce it. Concurrent requests
        are applied one after the other.

        The tags last until the process exits. A configuration reload (SIGHUP) also replaces them,
        if the configured tags have changed since the previous load.

        With `--serf`, numbers, `true` and `false` become strings. Objects, arrays and null return
        400.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ToldTimeout'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/Tags' }
            example: { zone: 1a, weight: 3 }
      responses:
        '200': { $ref: '#/components/responses/Meta' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/Leaving' }
        '413': { $ref: '#/components/responses/MetadataTooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }
    patch:
      operationId: patchMeta
      summary: Change some tags of this node
      description: >-
        A merge patch (RFC 7396): null removes a tag, any other value sets it, and the other tags
        are kept. Otherwise it works like `PUT`.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ToldTimeout'
      requestBody:
        required: true
        content:
          application/merge-patch+json:
            schema: { $ref: '#/components/schemas/Tags' }
            example: { zone: 1b, weight: null }
          application/json:
            schema: { $ref: '#/components/schemas/Tags' }
      responses:
        '200': { $ref: '#/components/responses/Meta' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/Leaving' }
        '413': { $ref: '#/components/responses/MetadataTooLarge' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /join:
    post:
      operationId: join
      summary: Join members by address
      description: |
        The node resolves hostnames, and connects to all addresses in parallel. It responds when
        every address has a result, or after `timeout`; attempts that are still in progress then
        continue. A hostname with several addresses counts as joined as soon as one of them is.

        With `key`, the node first tries that key at the first address. If the member there has the
        key, it replaces this node's keys. A node that has ever known other members keeps its keys.
      tags: [cluster]
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/JoinRequest' }
            example: { addresses: ['10.0.0.2:7946', web3.example.com], timeout: 10s }
      responses:
        '200':
          description: At least one address was reached.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/JoinResult' }
              example:
                joined: 1
                failed: 1
                results:
                  - { address: '10.0.0.2:7946', status: joined }
                  - address: web3.example.com
                    status: failed
                    error: 'cannot look up web3.example.com: Name or service not known'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409':
          description: >-
            `has-members`: the node has known other members, so it does not accept `key`. `leaving`:
            the node is leaving the cluster.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '500': { $ref: '#/components/responses/KeyringNotSaved' }
        '502':
          description: >-
            `join-failed`: no address was reached. `addresses` gives the reason for each.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Bad Gateway
                status: 502
                detail: '10.0.0.9:7946 could not be joined: cannot connect: Connection refused.'
                code: join-failed
                retryable: true
                addresses:
                  - address: '10.0.0.9:7946'
                    status: failed
                    error: 'cannot connect: Connection refused'
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /leave/preview:
    get:
      operationId: previewLeave
      summary: The messages and jobs that a leave would strand
      description: >-
        Changes nothing. Like leaving itself, it requires the permission `operate`. A job is counted
        if it does not get a second copy within a second.
      tags: [cluster]
      responses:
        '200':
          description: >-
            The data that exists only on this node's disk. All counts are 0 without `--data-dir`.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Stranded' }
              example: { inbox: 17, deadLetters: 0, outbox: 3 }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

  /leave:
    post:
      operationId: leave
      summary: Leave the cluster and stop the process
      description: |
        The node announces to the other members that it is leaving. It responds when they have been
        notified, or after `timeout`, in which case `told` is false. It then finishes open requests
        and exits with code 0. Repeating the request in the meantime returns the same response. A
        leave cannot be cancelled.

        With `--public-ready-path`, that path starts to fail first, for at most half of `timeout`.
        The node hands its jobs over within `timeout`. The handover gives up after 20 s without
        progress, or immediately if no other node that stores jobs is alive or restarting.
        `stranded` counts the messages and jobs that exist only on its disk, and is absent if the
        disk has failed.
      tags: [cluster]
      parameters:
        - name: timeout
          in: query
          description: How long to wait until the cluster has been notified. The default is `5s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 5s
      responses:
        '200':
          description: The node has left.
          content:
            application/json:
              schema:
                type: object
                required: [left, told]
                properties:
                  left: { type: boolean, description: Always true. }
                  told:
                    type: boolean
                    description: Whether the other members were notified in time.
                  stranded: { $ref: '#/components/schemas/Stranded' }
              example: { left: true, told: true }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /owner:
    get:
      operationId: getOwner
      summary: The live member that owns a key
      description: >-
        The owner is chosen by consistent hashing (rendezvous hashing) over the members that are
        alive or suspect. Nodes that see the same members choose the same owner. When one of n
        members leaves or dies, only its keys move, which is about 1/n of all keys. If two members
        have the same score, the name that sorts first bytewise wins. `docs/cluster/ownership.md`
        explains the calculation, and `Tests/Vectors/ownership.json` has test vectors. To send a
        message to the owner, use `"to":{"owner":"user-42"}`.
      tags: [cluster]
      parameters:
        - name: key
          in: query
          required: true
          description: Any text.
          schema: { type: string, minLength: 1 }
          example: user-42
        - name: count
          in: query
          description: >-
            Also list this many members in `owners`, for placing replicas. If there are fewer
            candidates, all are listed.
          schema: { type: integer, format: int64, minimum: 1 }
        - $ref: '#/components/parameters/ChosenService'
        - $ref: '#/components/parameters/ChosenTags'
      responses:
        '200':
          description: The owner.
          content:
            application/json:
              schema: { $ref: '#/components/schemas/Owner' }
              example:
                key: user-42
                owner: node3
                self: false
                candidates: 5
                version: 17
                member:
                  name: node3
                  address: 127.0.0.1:7948
                  state: alive
                  self: false
                  incarnation: 1
                  metaBase64: ''
                  protocol: { min: 1, max: 5, current: 2 }
                  delegate: { min: 0, max: 0, current: 0 }
                  since: '2026-11-22T10:00:03.120Z'
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-service`: no member has the service.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NoLiveMember' }
        default: { $ref: '#/components/responses/Problem' }

  /keys:
    get:
      operationId: listKeys
      summary: The gossip keyring
      description: >-
        A key's id is the first 16 hexadecimal digits of its SHA-256, which does not reveal the key.
        The primary key encrypts, and all keys decrypt. With `scope=cluster`, the response lists the
        keys of each member.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/KeyScope'
        - $ref: '#/components/parameters/KeyTimeout'
      responses:
        '200': { $ref: '#/components/responses/Keys' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '409': { $ref: '#/components/responses/KeyConflict' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }
    post:
      operationId: changeKeys
      summary: Install a key, or make one the primary key
      description: |
        To rotate a key without downtime, install the new one on every node, then use it on every
        node, and then remove the old one everywhere. If a node uses a key that others do not have,
        they cannot read its messages.

        With `--data-dir` or `--keyring`, the change is written to the keyring file before it is
        applied, and `saved` is true. Otherwise it lasts until the process exits.

        With `scope=cluster`, all members make the change: through Serf queries in a Serf cluster,
        and otherwise over lanes. The response reports which members made it, which did not, and
        why. A key is used only if every member is known to have it, and removed only if no member
        encrypts with it. Otherwise nothing changes, and the response is 409 with the names of those
        members.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/KeyScope'
        - $ref: '#/components/parameters/KeyForce'
        - $ref: '#/components/parameters/KeyTimeout'
      requestBody:
        required: true
        content:
          application/json:
            schema: { $ref: '#/components/schemas/KeyRequest' }
            examples:
              install:
                value: { action: install, key: 'AAECAwQFBgcICQoLDA0ODw==' }
              use:
                value: { action: use, id: be45cb2605bf36be }
      responses:
        '200': { $ref: '#/components/responses/Keys' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownKey' }
        '409': { $ref: '#/components/responses/KeyConflict' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '500': { $ref: '#/components/responses/KeyringNotSaved' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }
    delete:
      operationId: removeKey
      summary: Remove a key
      description: The primary key cannot be removed.
      tags: [node]
      parameters:
        - name: id
          in: query
          required: true
          description: The key's id.
          schema: { type: string }
          example: be45cb2605bf36be
        - $ref: '#/components/parameters/KeyScope'
        - $ref: '#/components/parameters/KeyForce'
        - $ref: '#/components/parameters/KeyTimeout'
      responses:
        '200': { $ref: '#/components/responses/Keys' }
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404': { $ref: '#/components/responses/UnknownKey' }
        '409': { $ref: '#/components/responses/KeyConflict' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '500': { $ref: '#/components/responses/KeyringNotSaved' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /healthz:
    get:
      operationId: getHealth
      summary: 'Liveness: whether the node responds'
      description: >-
        Returns 200 if the node's own thread responds within a second. No token is required.
      tags: [node]
      security: []
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/Unhealthy' }
        default: { $ref: '#/components/responses/Problem' }

  /readyz:
    get:
      operationId: getReadiness
      summary: 'Readiness: whether the node can do its work'
      description: >-
        Returns 200 if the node is listening, is not leaving, has found its cluster (`complete` in
        `/members`), and can store messages if it has a data directory. The first node of a cluster
        is ready on its own if its join list leads to no other node. A node that remembers members
        in its data directory is ready after 3 s, even if none of them responds. A joining node is
        not ready while other members list its name at a different address. No token is required.
      tags: [node]
      security: []
      responses:
        '200': { $ref: '#/components/responses/Healthy' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/Unhealthy' }
        default: { $ref: '#/components/responses/Problem' }

  /openapi.yaml:
    get:
      operationId: getDescription
      summary: This API description
      tags: [node]
      responses:
        '200':
          description: The description of the API that this node serves.
          content:
            # See `/backup`.
            application/octet-stream:
              schema: { type: string, format: binary }
            application/yaml:
              schema: { type: object, required: [openapi, info, paths] }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        default: { $ref: '#/components/responses/Problem' }

components:
  securitySchemes:
    token:
      type: http
      scheme: bearer
      description: >-
        Required if the node was started with `--http-token-file`, except for `/healthz` and
        `/readyz`. A token that is limited to services or queues permits only requests to those.

  parameters:
    ServiceName:
      name: name
      in: path
      required: true
      description: The name of the service.
      schema: { $ref: '#/components/schemas/ServiceName' }
      example: api
    InstanceId:
      name: id
      in: path
      required: true
      description: The instance's id, which is unique among this node's instances of the service.
      schema: { $ref: '#/components/schemas/InstanceId' }
      example: blue
    ChosenInstance:
      name: instance
      in: query
      description: The id of one instance. By default, all of this node's instances of the service.
      schema: { $ref: '#/components/schemas/InstanceId' }
      example: blue
    ChosenService:
      name: service
      in: query
      description: >-
        Choose among the members that have a healthy instance of this service. An unknown service
        returns 404 `unknown-service`, and one without a healthy instance returns 503
        `no-healthy-instance`.
      schema: { type: string, minLength: 1 }
    ChosenTags:
      name: meta
      in: query
      description: >-
        Choose among the members with this tag: `meta=role=db`, or `meta.role=db`. If repeated, a
        member must have all of them. If no member has the tags, a query has no answers. Other
        requests then return 503 `no-live-member` if they specify a key or a service, and otherwise
        404 `unknown-member`.
      schema: { type: array, items: { type: string, pattern: '^[^=]+=' } }
      style: form
      explode: true
    NodeName:
      name: name
      in: path
      required: true
      description: >-
        The member whose API to read: its name, percent-encoded, without control characters.
      schema: { type: string, minLength: 1, pattern: '^[^\x00-\x1F\x7F]+$' }
      example: node2
    EventName:
      name: name
      in: path
      required: true
      description: >-
        The event's name, at most 255 bytes and without `*`. Write a `/` as `%2F`. Names that begin
        with `_serf_` are reserved for Serf.
      schema:
        type: string
        minLength: 1
        maxLength: 255
        pattern: '^(?!_serf_)[^*\x00-\x1F\x7F]+$'
      example: deploy
    KeyScope:
      name: scope
      in: query
      description: Whether to use this node's keyring, or those of all members.
      schema: { type: string, enum: [node, cluster], default: node }
    KeyForce:
      name: force
      in: query
      description: Make the change even if it cuts members off. Only with `scope=cluster`.
      schema: { type: boolean }
    KeyTimeout:
      name: timeout
      in: query
      description: >-
        How long to wait for the members, from `1ms` to `60s`. A change contacts them twice. Only
        with `scope=cluster`.
      schema: { $ref: '#/components/schemas/SendTimeout' }
    Peek:
      name: peek
      in: query
      description: >-
        Set to `true` if the client only observes, like a dashboard. Durable messages then continue
        to wait for their reader. Cannot be combined with `consumer`.
      schema: { type: boolean }
    JobDelay:
      name: delay
      in: query
      description: How long to wait before a job can be leased.
      schema: { $ref: '#/components/schemas/JobDelay' }
    JobTtl:
      name: ttl
      in: query
      description: After `delay` plus `ttl`, a job is no longer started, and becomes a dead letter.
      schema: { $ref: '#/components/schemas/JobLifetime' }
    JobAttempts:
      name: attempts
      in: query
      description: How many times a job can be leased before it becomes a dead letter.
      schema: { $ref: '#/components/schemas/JobAttempts' }
    JobBackoff:
      name: backoff
      in: query
      description: The maximum delay before the first retry.
      schema: { $ref: '#/components/schemas/JobBackoff' }
    JobMinCopies:
      name: minCopies
      in: query
      description: If 2, the request fails unless the jobs are stored on two disks.
      schema: { type: integer, minimum: 1, maximum: 2 }
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: |
        A key that makes it safe to retry this request: 1 to 255 visible ASCII characters, either
        plain or as an RFC 8941 string. The node remembers its newest 100,000 keys for 24 hours.
        Nodes do not share keys, and keep them across restarts only with `--data-dir`.

        A retry must have the same method, path, parameters, content type and body. The key stays
        unused after a 4xx, 503, 507 or `retryable` 502. After a crash or restart, a retried durable
        request stores its messages, or returns 202 with their `id` if they are already stored.

        The keys of jobs have their own rules: see `POST /queues/{name}/jobs`.
      schema:
        type: string
        pattern: '^([!#-~][!-~]{0,254}|"([!#-\[\]-~]|\\["\\]){1,255}")$'
    QueueName:
      name: name
      in: path
      required: true
      description: The name of the queue.
      schema: { type: string, pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,63}$' }
      example: orders
    JobLease:
      name: lease
      in: query
      description: >-
        How long the lease lasts, from `1s` to `12h`. The default is the queue's setting, or else
        `30s`.
      schema: { $ref: '#/components/schemas/Duration' }
    JobWorker:
      name: worker
      in: query
      description: >-
        The worker's name, up to 128 bytes, which is used to count workers. Without it, all workers
        at one node count as one.
      schema: { type: string, minLength: 1, maxLength: 128 }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: Return 304 if the version is still one of these.
      schema: { type: string }
      example: '"17"'

    ToldTimeout:
      name: timeout
      in: query
      description: How long to wait until the cluster has been notified, from `1ms` to `60s`.
      schema: { $ref: '#/components/schemas/SendTimeout' }

  headers:
    ETag:
      description: The version of the member list, in quotation marks.
      schema: { type: string }
      example: '"17"'
    PageTag:
      description: A hash of the page, in quotation marks.
      schema: { type: string }
    PagePolicy:
      description: >-
        Restricts what the page may do in the browser. Its styles and script are allowed by their
        hashes.
      schema: { type: string }
    RetryAfter:
      description: Seconds to wait before the next attempt.
      schema: { type: integer, minimum: 0 }
      example: 1
    WWWAuthenticate:
      description: The authentication method.
      schema: { type: string }
      example: Bearer realm="pingd"

  responses:
    TooLongForAll:
      description: >-
        `payload-too-large`: the payload exceeds the limit for this kind of cluster.
        `body-too-large`: the body is too large. `limit` is the maximum size in bytes.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Content Too Large
            status: 413
            detail: The message is larger than 476 bytes, the limit for this way of sending.
            code: payload-too-large
            retryable: false
            limit: 476
    NoJournal:
      description: '`no-journal`: this node has no `--data-dir`, so it stores nothing on disk.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: This request needs a data directory; start the node with --data-dir.
            code: no-journal
            retryable: false
    JobsTooLarge:
      description: >-
        `payload-too-large`: a payload exceeds 1 MiB, or the request has too many jobs or bytes.
        `body-too-large`: as for any request. Nothing was stored.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    JobKeyReused:
      description: '`idempotency-key-reused`: the key was used with different payloads.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    JobsNotStored:
      description: >-
        `no-holder`, `holder-unavailable` or `members-not-known`, as for any queue operation. With
        `minCopies=2`, there are two more. `too-few-holders`: nothing was stored. `copy-missing`:
        only the first holder has stored the jobs.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    QueueFull:
      description: >-
        `queue-full`: the queue is full, the holder has reached its limit for all queues, or the
        holder's disk is full. Nothing was stored.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NoSuchJob:
      description: '`job-not-found`: no member has a job with this id.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    TooManyQueues:
      description: '`queue-full`: the holder already stores settings for 10,000 queues.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NoHolder:
      description: |
        - `no-holder`: no member holds queues, and none is down with a disk. Nothing was done. If a
          member is drained or full, a request that adds jobs first waits 2.5 s.
        - `holder-unavailable`: no holder responded within 10 s. The request may have been executed.
        - `members-not-known`: the node has not found its cluster yet.
        - `node-stopped`: the node is stopping, and leases no more jobs.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    LeaseExpired:
      description: >-
        `lease-expired`: the job of every token has since been released, leased again, finished or
        given up. Nothing was changed.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NotModified:
      description: The client's copy is up to date.
      headers:
        ETag: { $ref: '#/components/headers/ETag' }
    Healthy:
      description: The node is healthy.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Health' }
          example: { status: ok }
    Unhealthy:
      description: The node is not healthy, and `reason` explains why.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Health' }
          example:
            status: unavailable
            reason: The node has not reached another member of the cluster yet.
    InvalidRequest:
      description: >-
        `invalid-request`: a field or parameter is invalid, and `field` identifies it.
        `bad-request`: the request is not valid HTTP.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Bad Request
            status: 400
            detail: value must be a whole number from 0 to 18446744073709551615, not 1.5.
            code: invalid-request
            retryable: false
            field: value
    Meta:
      description: The tags and their size.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Meta' }
          example:
            meta: { zone: 1a }
            bytes: 59
            reserved: 46
            left: 453
            limit: 512
            told: true
    MetadataTooLarge:
      description: >-
        `metadata-too-large`: the new metadata would exceed the `limit` of 512 bytes. `bytes` is its
        size, and `left` is the space that the current metadata leaves free. `body-too-large`: the
        body is too large.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Content Too Large
            status: 413
            detail: >-
              The tags would have 611 bytes, 46 of them used by pingd itself; the limit is 512.
            code: metadata-too-large
            retryable: false
            limit: 512
            bytes: 611
            left: 453
    UnsupportedMediaType:
      description: '`unsupported-media-type` or `unsupported-content-coding`.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Unsupported Media Type
            status: 415
            detail: A body of type text/plain is not supported here; send application/json.
            code: unsupported-media-type
            retryable: false
    MembersNotKnown:
      description: >-
        `members-not-known`: the node has not found its cluster yet. `instances-not-known`, for a
        service: the node does not know the instances of the members listed in `members`.
      headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Service Unavailable
            status: 503
            detail: The node has not found the members of its cluster yet; nothing was done.
            code: members-not-known
            retryable: true
    NoLiveMember:
      description: |
        - `no-live-member`: no member is alive, not even this node, or no candidate has the tags.
        - `instances-not-known`: the node does not know the instances of the members listed in
          `members`.
        - `no-healthy-instance`: the service has no healthy instance.
        - `members-not-known`: the node has not found its cluster yet.
      headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Service Unavailable
            status: 503
            detail: No member is alive, so the key has no owner.
            code: no-live-member
            retryable: true
    UnknownKey:
      description: >-
        `unknown-key`: the keyring has no key with this id; with `scope=cluster`, no member has it.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Not Found
            status: 404
            detail: This node has no key with the id be45cb2605bf36be.
            code: unknown-key
            retryable: false
    KeyConflict:
      description: |
        - `primary-key`: the primary key cannot be removed.
        - `keyring-full`: there are already 16 keys.
        - `keys-changed`: another request changed the keyring at the same time.
        - `members-cut-off`: with `scope=cluster`, the change would cut the listed `members` off
          from the others.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: Another request changed the keys at the same time; list them, then try again.
            code: keys-changed
            retryable: true
    KeyringNotSaved:
      description: '`keyring-not-saved`: the file cannot be written. Nothing was changed.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Internal Server Error
            status: 500
            detail: 'Nothing was changed: gossip.keys cannot be written: No space left on device.'
            code: keyring-not-saved
            retryable: true
    Keys:
      description: >-
        The keys, with the primary first. With `scope=cluster`, the result for each member.
      content:
        application/json:
          schema:
            oneOf:
              - $ref: '#/components/schemas/Keys'
              - $ref: '#/components/schemas/ClusterKeys'
          examples:
            node:
              value:
                keys:
                  - { id: be45cb2605bf36be, primary: true, bits: 256 }
                saved: true
            cluster:
              value:
                complete: false
                members:
                  - name: node1
                    status: done
                    keys:
                      - { id: be45cb2605bf36be, primary: true, bits: 256 }
                    saved: true
                  - name: node2
                    status: unable
                    reason: It does not run pingd, or has --no-lanes.
                dead: []
    Leaving:
      description: '`leaving`: the node is leaving the cluster and accepts no changes.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: The node is leaving the cluster.
            code: leaving
            retryable: false
    Relayed:
      description: The application's response, with any status.
      content:
        application/octet-stream:
          schema: { type: string, format: binary }
        '*/*':
          schema: { type: string, format: binary }
    ProxyNotAllowed:
      description: >-
        `proxy-not-allowed`: the member does not proxy this method or path, or its `--service-allow`
        excludes this node. The usual reasons for 403 also apply.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Forbidden
            status: 403
            detail: '"node2" reports: It does not allow that path (--proxy-path).'
            code: proxy-not-allowed
            retryable: false
    ProxyNotFound:
      description: >-
        `unknown-member`: no member has that name. `no-upstream`: the member has no application. Any
        other 404 comes from the application.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Not Found
            status: 404
            detail: '"node2" reports: It has no application; start its pingd with --upstream.'
            code: no-upstream
            retryable: false
    InstanceDetails:
      description: The instance; the status is 201 if it is new.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/InstanceDetails' }
          example:
            service: api
            instance:
              member: web2
              health: healthy
              since: '2026-12-26T20:41:07.000Z'
              scheme: http
            target: 'http://127.0.0.1:3001'
            source: registration
            open: 2
            settled: true
            stored: true
    UnknownInstance:
      description: >-
        `unknown-instance`: this node has no such instance.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    RegistrationRefused:
      description: >-
        `registration-not-allowed`: an address is not allowed by `--service-register`, or is one of
        the node's own listeners. `hostname-not-allowed`: a new hostname in `publish` is not in the
        `--public-domain` of any gateway. The codes for a foreign origin and a missing permission
        also apply.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    InstanceConflict:
      description: >-
        `instance-of-settings`: this instance is defined in the settings, and can only be changed
        there. `too-many-instances`: the node has reached its limit.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    UnknownService:
      description: >-
        `unknown-service`: no member has the service. For a drain or a resume, it means that this
        node does not have it.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Not Found
            status: 404
            detail: >-
              No member has the service "apo"; the nearest name is "api".
            code: unknown-service
            retryable: false
    ServiceNotHTTP:
      description: >-
        `service-not-http`: the service has `tcp://` addresses.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: >-
              The service "db" does not speak HTTP; use --forward, or an address that GET
              /services/db lists.
            code: service-not-http
            retryable: false
    NoHealthyInstance:
      description: >-
        `no-healthy-instance`, with `Retry-After` and the reasons for up to 20 instances. Other
        codes are `members-not-known`, `instances-not-known` and `shutting-down`.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Service Unavailable
            status: 503
            detail: >-
              The service "api" has no healthy instance; nothing was done. web2: The member is dead.
            code: no-healthy-instance
            retryable: true
            members: [web2]
    ProxyNotAlive:
      description: '`member-not-alive`: the member is dead or has left.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: '"node2" is dead or has left; nothing was done.'
            code: member-not-alive
            retryable: true
    ProxyOverloaded:
      description: >-
        `overloaded`, `upstream-overloaded`: too many requests are in progress, or the member is
        about to stop. Nothing was done.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Too Many Requests
            status: 429
            detail: '"node2" has too many requests; nothing was done.'
            code: overloaded
            retryable: true
    ProxyUnreachable:
      description: |
        After these errors, nothing was done:

        - `unreachable`: no lane to the member could be opened.
        - `no-lane`: the member does not support lanes.
        - `upstream-unreachable`: the application does not accept connections.

        After these, the application may have executed the request:

        - `call-lost`: the member restarted, stopped or died.
        - `bad-upstream-answer`, `broken-answer`: the response is invalid.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Bad Gateway
            status: 502
            detail: '"node2" cannot get proxied requests: it does not run pingd, or has --no-lanes.'
            code: no-lane
            retryable: false
    ProxyTimeout:
      description: >-
        `upstream-timeout`: the application did not start its response in time. `timeout`: the
        member sent nothing in time. The application may have executed the request, so `retryable`
        is true only for idempotent methods.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Gateway Timeout
            status: 504
            detail: '"node2" reports: The application did not begin its response in time.'
            code: upstream-timeout
            retryable: true
    ProxyLoop:
      description: >-
        `loop-detected`: `Via` shows that the request has passed through this node before.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Loop Detected
            status: 508
            detail: 'The request has passed this node before; an application sends it in a loop.'
            code: loop-detected
            retryable: false
    Unauthorized:
      description: '`unauthorized`: the node requires a token.'
      headers:
        WWW-Authenticate: { $ref: '#/components/headers/WWWAuthenticate' }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Unauthorized
            status: 401
            detail: 'This node requires a token; send it as Authorization: Bearer …'
            code: unauthorized
            retryable: false
    ForeignOrigin:
      description: >-
        `foreign-origin`: the request comes from a web page at another origin. `not-permitted`: the
        token, the local user or the node does not have the required permission. For a token,
        `WWW-Authenticate` gives that permission as `scope`. For a user, `detail` gives the setting
        to add.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Forbidden
            status: 403
            detail: Web pages from https://example.com may not use this node; to allow them, start it with --http-origin https://example.com.
            code: foreign-origin
            retryable: false
    MisdirectedRequest:
      description: >-
        `misdirected-request`: the node does not recognise the hostname in `Host` as its own, or
        proxied applications are served at another address (`--proxy-listen`), which `detail` gives.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Misdirected Request
            status: 421
            detail: This node does not accept the hostname example.com; start it with --http-host example.com.
            code: misdirected-request
            retryable: false
    NodeNotFound:
      description: '`unknown-member`: no member has that name, here or at the other node.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Not Found
            status: 404
            detail: No member is called "node7"; the nearest name is "node1".
            code: unknown-member
            retryable: false
            members: [node7]
    NodeNotAlive:
      description: The member is dead or has left.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Conflict
            status: 409
            detail: '"node2" is dead or has left; nothing was done.'
            code: member-not-alive
            retryable: true
    NodeNotReadable:
      description: |
        - `no-lane`: the member does not support lanes
        - `unreachable`: the member could not be reached
        - `answer-too-large`, `broken-answer`, `call-lost`: its response cannot be passed on
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Bad Gateway
            status: 502
            detail: '"node2" could not be reached; nothing was done.'
            code: unreachable
            retryable: true
    NodeTooSlow:
      description: No response arrived in time.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Gateway Timeout
            status: 504
            detail: '"node2" did not respond in time; the call may have been carried out.'
            code: deadline
            retryable: false
    ReadsOverloaded:
      description: >-
        `overloaded`: too many responses from other members are in progress. `busy`: the member
        accepts no more calls.
      headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Too Many Requests
            status: 429
            detail: This node already waits for too many responses of other members.
            code: overloaded
            retryable: true
    NodeUnavailable:
      description: >-
        `node-stopped` or `node-unresponsive`; `server-busy`; `shutting-down`: the node is about to
        stop, and nothing was done. `members-not-known`, if the operation is about other members:
        the node has not found its cluster yet. `journal-unavailable` or `journal-unresponsive`, if
        the operation needs the disk.
      headers: { Retry-After: { $ref: '#/components/headers/RetryAfter' } }
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Service Unavailable
            status: 503
            detail: The node has stopped.
            code: node-stopped
            retryable: false
    Problem:
      description: >-
        Any other error: 400 `tls-required`, 404 `not-found`, 405 `method-not-allowed` with `Allow`,
        408 `request-timeout`, 413 `body-too-large`, 414 `uri-too-long`, 417 `expectation-failed`,
        431 `head-too-large`, 501 `not-implemented`, 503 `server-busy` with `Retry-After` or
        `shutting-down`, 505 `version-not-supported`.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Method Not Allowed
            status: 405
            detail: DELETE is not supported here; use GET, HEAD, OPTIONS.
            code: method-not-allowed
            retryable: false

  schemas:
    Duration:
      type: string
      description: Numbers with units, the largest unit first, such as `10s` or `1h30m`.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    SendTimeout:
      description: >-
        From `1ms` to `60s`. The default is `10s`, unless the operation specifies another.
      type: string
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    SendLifetime:
      description: >-
        How long a durable message waits for its recipients, from `1s` to `168h`. By default, it
        waits until its recipient is forgotten, or for a day after the recipient has left
        permanently. Only with `durable`.
      type: string
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
      example: 1h
    Topic:
      description: >-
        A name that lets applications on the same node tell their messages apart: 1 to 255 visible
        ASCII characters without spaces. A message with a topic is limited to 1 MiB, and `reliable`
        must not be false. Members without lanes receive only the payload.
      type: string
      pattern: '^[!-~]{1,255}$'
      example: mail
    SendWait:
      type: string
      enum: [sent, delivered]
      description: >-
        The status that each copy must reach before the node responds. The default is `delivered`,
        except that a request for a durable message returns as soon as the message is stored.
    MemberState:
      type: string
      enum: [alive, suspect, dead, left]
    Versions:
      type: object
      description: >-
        The versions that a member supports: of memberlist (`protocol`), or of the application that
        embeds it (`delegate`).
      required: [min, max, current]
      properties:
        min: { type: integer, minimum: 0, maximum: 255 }
        max: { type: integer, minimum: 0, maximum: 255 }
        current: { type: integer, minimum: 0, maximum: 255 }
    Member:
      type: object
      required:
        - name
        - address
        - state
        - self
        - incarnation
        - metaBase64
        - protocol
        - delegate
        - since
      properties:
        name: { type: string, description: Unique in the cluster. }
        address:
          type: string
          description: >-
            The gossip address, `ip:port`, with IPv6 in brackets. It is empty for a member of a Serf
            cluster that failed before this node knew it.
        state: { $ref: '#/components/schemas/MemberState' }
        self: { type: boolean, description: Whether this member is the responding node. }
        incarnation:
          type: integer
          format: int64
          minimum: 0
          maximum: 4294967295
          description: >-
            A number that the member increases to override what others have gossiped about it.
        meta:
          type: object
          description: >-
            The metadata, if it is a JSON object with unique keys, or the tags of a member of a Serf
            cluster. Tags that begin with `pingd` carry what nodes tell each other, such as their
            services and findings.
        metaBase64:
          type: string
          contentEncoding: base64
          description: The metadata, at most 512 bytes.
        http:
          type: string
          description: The address of the member's HTTP API, if it is known.
        tls:
          type: boolean
          description: True if that API uses TLS; otherwise absent.
        protocol: { $ref: '#/components/schemas/Versions' }
        delegate: { $ref: '#/components/schemas/Versions' }
        since:
          type: string
          format: date-time
          description: When `state` last changed, by the responding node's clock.
        cause:
          type: string
          description: >-
            Why the member died, such as `process-ended`, if known. It is kept if Serf later lists
            the dead member as `left`.
        unreplaced:
          type: boolean
          description: >-
            True if the member has left permanently, and no other member is known to have taken over
            each of its sites and services, and its place in its group. It stays listed until that
            happens, or until it is forgotten.
        instances:
          type: array
          description: The healthy instances of the service. Only in `/members?service=`.
          items: { $ref: '#/components/schemas/Instance' }
        history:
          type: array
          maxItems: 10
          description: The newest entries about the member, newest first. Only in `/members/{name}`.
          items: { $ref: '#/components/schemas/HistoryEntry' }
    Members:
      type: object
      required: [self, version, counts, members]
      properties:
        self: { type: string, description: The name of the responding node. }
        version:
          type: integer
          format: int64
          minimum: 0
          description: Increases with every visible change.
        complete:
          type: boolean
          description: >-
            False until the node has found its cluster, which means that members may be missing.
            With `service`, it is also false while the node does not know the service's instances.
        counts:
          type: object
          required: [alive, suspect, dead, left]
          properties:
            alive: { type: integer, minimum: 0 }
            suspect: { type: integer, minimum: 0 }
            dead: { type: integer, minimum: 0 }
            left: { type: integer, minimum: 0 }
        members:
          type: array
          items: { $ref: '#/components/schemas/Member' }
    ScrapeGroup:
      type: object
      required: [targets, labels]
      properties:
        targets:
          type: array
          description: One address, `host:port`.
          items: { type: string }
        labels: { type: object, additionalProperties: { type: string } }
    History:
      type: object
      required: [entries, last]
      properties:
        entries:
          type: array
          items: { $ref: '#/components/schemas/HistoryEntry' }
        last:
          $ref: '#/components/schemas/SequenceNumber'
          description: The number of the newest entry.
        notKnown:
          type: array
          description: With `scope`, the members whose changes are missing.
          items: { type: string }
    HistoryEntry:
      type: object
      required: [number, at, type, member, address, incarnation, summary, evidence]
      properties:
        number: { $ref: '#/components/schemas/SequenceNumber' }
        at:
          type: string
          format: date-time
          description: The time by the clock of the node that recorded the entry.
        type:
          type: string
          enum:
            - member-join
            - member-suspect
            - member-alive
            - member-dead
            - member-leave
            - name-conflict
            - finding-begin
            - finding-end
            - deploy
            - roll-back
            - instance-end
            - drain
            - resume
            - reload
            - reload-failed
            - maintenance
            - certificate
            - key-rotation
        member: { type: string, description: The member's name. }
        address: { type: string, description: 'Its gossip address, `ip:port`.' }
        incarnation: { type: integer, format: int64, minimum: 0, maximum: 4294967295 }
        cause:
          type: string
          description: The cause, such as `process-ended`, if one is known.
        summary: { type: string, description: 'What happened and why, in a sentence.' }
        service: { type: string, description: 'The service, if the entry is about an instance.' }
        version:
          type: string
          description: The version, as given by that instance's id and tags.
        evidence:
          type: array
          description: The observations that led to the entry, oldest first.
          items: { $ref: '#/components/schemas/Evidence' }
    Evidence:
      type: object
      required: [at, kind, text]
      properties:
        at: { type: string, format: date-time }
        kind:
          type: string
          description: >-
            `ping`, `indirect-ping`, `tcp-ping`, `packets`, `accusation`, `timeout`, `declaration`,
            `refutation`, `claim`, `vote`, `own-state` or `finding`. Later versions may add more.
        by:
          type: string
          description: The member that sent the ping or accusation; otherwise this node.
        result:
          type: string
          description: The machine-readable result, such as `no-answer` or `refused`.
        text: { type: string, description: The result as a human-readable sentence. }
    Forgotten:
      type: object
      required: [name, forgotten, silent, cancelled]
      properties:
        name: { type: string, description: The member that is no longer listed. }
        forgotten:
          type: array
          description: The members that have removed it from their lists.
          items: { type: string }
        silent:
          type: array
          description: The members that did not respond in time, and may still list it.
          items: { type: string }
        cancelled:
          type: array
          description: >-
            The durable messages for the member that the nodes have deleted. A node whose
            `--http-allow` does not include `read` also deletes its messages, but is not reported
            here.
          items: { $ref: '#/components/schemas/Cancelled' }
    SendRequest:
      type: object
      description: >-
        Exactly one payload: `key` with `value`, `text`, `json` or `base64`. An empty payload can
        only be sent in a packet (`reliable` false).
      additionalProperties: false
      properties:
        to:
          type: array
          minItems: 1
          items: { type: string, minLength: 1 }
          description: >-
            The names of the recipients. By default, the message goes to every other member that is
            alive or suspect. A single name does not need a list: `"to":"node2"`.
            `"to":{"owner":"user-42"}` is the same as `owner`.
            `"to":{"near":1,"meta":{"role":"cache"}}` selects the nearest members with a tag; that
            object also accepts `service`.
        owner:
          type: string
          minLength: 1
          description: Send to the member that owns this key, as in `/owner`, instead of `to`.
        near:
          type: integer
          format: int64
          minimum: 1
          description: Send to this number of nearest members, instead of `to` or `owner`.
        service:
          type: string
          minLength: 1
          description: >-
            Send to the members with a healthy instance of this service, this node included, instead
            of `to`. With `owner` or `near`, choose among them.
        meta:
          type: object
          additionalProperties: { type: string }
          description: >-
            Send to the other members with these tags, instead of `to`. With `owner`, `near` or
            `service`, choose among the members with these tags.
        follow:
          type: boolean
          description: |
            With `durable` and `owner`: if the owner dies or leaves before it has confirmed the
            message, send it to the next owner. Both may then receive it, but each member receives
            it at most once, after the messages that were already waiting for that member.

            The message also moves if a live owner acknowledges nothing for about 15 s, even though
            `GET /owner` still returns that owner. It does not move merely because the owner's inbox
            is full or the key has a new owner. After a move, `GET /send/{id}` shows the new
            recipient, but the `results` of a batch keep the original one.

            The message is accepted even while no live member can own its key, provided that a
            member listed as dead or left could. Its key, service and tags are limited to 1 KiB
            together.
        key:
          type: string
          description: The payload is `{"key":…,"value":…}`, formatted as Go would.
        value:
          type: integer
          format: int64
          minimum: 0
          description: Used with `key`. Digits only, up to 2^64-1.
        text: { type: string, description: The payload is this text in UTF-8. }
        json:
          description: >-
            The payload is this value, without white space. Null counts as absent if there is
            another payload.
        base64:
          type: string
          contentEncoding: base64
          pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$'
          description: The payload is these bytes.
        topic: { $ref: '#/components/schemas/Topic' }
        reliable:
          type: boolean
          default: true
          description: >-
            If true, send over a stream or lane. If false, send a single packet, best effort.
        timeout: { $ref: '#/components/schemas/SendTimeout' }
        wait: { $ref: '#/components/schemas/SendWait' }
        durable:
          type: boolean
          default: false
          description: >-
            Store the message on disk until each recipient has it. `reliable` must not be false.
        ttl: { $ref: '#/components/schemas/SendLifetime' }
    RecipientResult:
      type: object
      required: [to, status, via, bytes, ms]
      properties:
        line: { type: integer, minimum: 1, description: 'In a batch, the line number.' }
        to: { type: string, description: The recipient's name. }
        status:
          type: string
          enum: [queued, sent, delivered, failed]
          description: >-
            `queued`: the message is waiting at this node. `sent`: the recipient's operating system
            has received every byte. `delivered`: the recipient has stored it in its inbox.
        via:
          type: string
          enum: [stream, lane, packet, local, outbox]
          description: >-
            `lane`: the persistent connection between two pingd nodes. `local`: the message is for
            this node. `outbox`: a durable message that is waiting in the outbox, or has expired
            there.
        detour:
          type: string
          description: >-
            The third member that relayed the copy, if the direct link was down. On a detour, the
            status goes straight from `queued` to `delivered`. After a restart, the receipt of a
            durable message no longer has this field.
        confirmable:
          type: boolean
          description: Whether the recipient can report `delivered`.
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        ms:
          type: number
          format: double
          minimum: 0
          description: Milliseconds from the request to the result.
        error: { type: string, description: The human-readable reason for a failure. }
        code:
          type: string
          description: >-
            The machine-readable reason for a failure. `given-up` means that an operator cancelled
            the message, or that it failed its checksum in the sender's outbox.
          enum:
            - timed-out
            - connection-refused
            - unreachable
            - connection-lost
            - unusable-address
            - overloaded
            - unconfirmed
            - node-stopped
            - expired
            - given-up
            - no-lane
        reason: { $ref: '#/components/schemas/OutboxReason' }
    SendResult:
      type: object
      required: [id, sent, failed, results]
      properties:
        id: { $ref: '#/components/schemas/MessageID' }
        sent:
          type: integer
          minimum: 0
          description: Copies that were sent, including delivered ones.
        delivered:
          type: integer
          minimum: 0
          description: Copies that their recipient has stored.
        failed: { type: integer, minimum: 0 }
        pending:
          type: integer
          minimum: 0
          description: Copies that have not yet reached the status that `wait` requests.
        results:
          type: array
          items: { $ref: '#/components/schemas/RecipientResult' }
    BatchResult:
      type: object
      required: [messages, sent, delivered, failed, pending, results]
      properties:
        id:
          type: string
          description: >-
            Only for a durable batch. Append a dot and a line number to get that message's id for
            `GET /send/{id}`.
        messages: { type: integer, minimum: 0, description: The number of non-empty lines. }
        sent:
          type: integer
          minimum: 0
          description: Copies that were sent, including delivered ones.
        delivered:
          type: integer
          minimum: 0
          description: Copies that their recipient has stored.
        failed: { type: integer, minimum: 0 }
        pending:
          type: integer
          minimum: 0
          description: >-
            Copies that have not yet reached the status that `wait` requests, or are waiting in the
            outbox.
        results:
          type: array
          description: >-
            The failed and pending copies, in the order of their lines. Empty for a durable batch
            without `wait`, which only has to be stored.
          items: { $ref: '#/components/schemas/RecipientResult' }
        detours:
          type: array
          description: The recipients whose copies were relayed through a third member, if any.
          items: { $ref: '#/components/schemas/Detour' }
    Detour:
      type: object
      required: [to, detour]
      properties:
        to: { type: string, description: The recipient's name. }
        detour: { type: string, description: The third member's name. }
    Call:
      type: object
      required: [id, method, from, deadline, attempt, leaseUntil, bytes, base64]
      properties:
        id:
          type: string
          description: 'The id of this lease, for the reply. It cannot be guessed.'
        method: { type: string }
        from: { type: string, description: The calling member. }
        deadline:
          type: [string, 'null']
          format: date-time
          description: When the caller stops waiting, if known.
        attempt:
          type: integer
          minimum: 1
          maximum: 3
          description: How many times the call has been leased, including this time.
        leaseUntil: { type: string, format: date-time }
        bytes: { type: integer, minimum: 0 }
        text: { type: string, description: 'The body, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The body. }
    Probe:
      type: object
      required: [number, name, at]
      properties:
        number: { $ref: '#/components/schemas/SequenceNumber' }
        name: { type: string, description: The member's name. }
        at: { type: string, format: date-time, description: When the probe ended. }
        rttMs:
          type: number
          format: double
          minimum: 0
          description: Milliseconds from the ping to its ack, if that arrived directly and in time.
    Probes:
      type: object
      required: [probes, last]
      properties:
        probes:
          type: array
          items: { $ref: '#/components/schemas/Probe' }
        last: { $ref: '#/components/schemas/SequenceNumber' }
    Coordinates:
      type: object
      required: [self, estimated, members]
      properties:
        self: { type: string, description: The responding node. }
        estimated:
          type: boolean
          description: >-
            Whether the round-trip times are estimated from coordinates. Otherwise the node has
            measured them.
        members:
          type: array
          description: The members whose round-trip time is known, sorted by name.
          items:
            type: object
            required: [name]
            properties:
              name: { type: string }
              rttMs:
                type: number
                minimum: 0
                description: The round-trip time from this node to the member.
              coordinate: { $ref: '#/components/schemas/Coordinate' }
    Coordinate:
      type: object
      description: A point in a space whose distances are round-trip times, in seconds.
      required: [vector, height, error, adjustment]
      properties:
        vector: { type: array, items: { type: number } }
        height: { type: number }
        error: { type: number, description: How uncertain the coordinate is; 0 is certain. }
        adjustment: { type: number }
    RoundTrip:
      type: object
      required: [from, to, rttMs, estimated, at]
      properties:
        from: { type: string }
        to: { type: string }
        rttMs: { type: number, minimum: 0 }
        estimated:
          type: boolean
          description: 'Whether the value is calculated from coordinates, not measured.'
        at:
          type: string
          format: date-time
          description: The time of the measurement or the estimate.
    Samples:
      type: object
      required:
        - seconds
        - alive
        - suspect
        - dead
        - receivedPerSecond
        - sentPerSecond
        - dropped
        - rttMedianMs
        - rttSlowestMs
        - cpuPercent
        - residentBytes
      properties:
        from:
          description: When the first sample was taken. Absent if there are no samples.
          type: string
          format: date-time
        seconds:
          description: The time from the first sample to each one.
          type: array
          items: { type: integer }
        alive:
          description: Members in this state, as in `GET /members`.
          type: array
          items: { type: integer, minimum: 0 }
        suspect:
          type: array
          items: { type: integer, minimum: 0 }
        dead:
          type: array
          items: { type: integer, minimum: 0 }
        receivedPerSecond:
          description: >-
            Messages received by the inbox per second, averaged since the previous sample.
          type: array
          items: { type: number, format: double, minimum: 0 }
        sentPerSecond:
          description: Message copies sent per second, averaged since the previous sample.
          type: array
          items: { type: number, format: double, minimum: 0 }
        dropped:
          description: >-
            Data lost since the previous sample: packets that could not be read or sent, packets
            that the operating system dropped, and broadcasts that did not fit into the queue.
          type: array
          items: { type: integer, minimum: 0 }
        rttMedianMs:
          description: >-
            The median round-trip time of the probes since the previous sample. `null` if none got a
            direct ack in time.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        rttSlowestMs:
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        cpuPercent:
          description: CPU time of the process since the previous sample, in per cent of one core.
          type: array
          items: { type: number, format: double, minimum: 0 }
        residentBytes:
          description: Resident memory.
          type: array
          items: { type: integer, format: int64, minimum: 0 }
        servedPerSecond:
          description: >-
            Requests served per second at this node's public listeners, averaged since the previous
            sample. `null` without a public listener.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        refusedPerSecond:
          description: Public requests per second that returned 4xx.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        failedPerSecond:
          description: Public requests per second that returned 5xx or another error.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        gonePerSecond:
          description: Public requests per second whose client disconnected before the response.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        backlogs:
          description: >-
            The queues with the highest peaks among those that this node has served, up to 50.
          type: array
          items: { $ref: '#/components/schemas/QueueBacklog' }
    QueueBacklog:
      type: object
      required: [queue, waiting]
      properties:
        queue: { type: string }
        waiting:
          description: >-
            The number of waiting jobs at this node. `null` if the node did not count them, or
            another member was the first holder.
          type: array
          items: { type: [integer, 'null'], format: int64, minimum: 0 }
    SequenceNumber:
      type: integer
      format: int64
      minimum: 0
    Event:
      type: object
      description: >-
        One event of the stream. `data` is JSON: a `MemberEvent` if the type begins with `member-`,
        a `Receipt` for `receipt`, a `Gap` for `gap`, a `UserEvent` for `user-event`, a
        `ServiceEvent` for `service-update`, and otherwise a `Message`.
      required: [event, id, data]
      properties:
        event: { $ref: '#/components/schemas/EventType' }
        id: { type: string, pattern: '^[0-9]+$' }
        data: { type: string }
    UserEvent:
      type: object
      description: The data of an event of type `user-event`.
      required: [at, name, bytes]
      properties:
        at: { type: string, format: date-time, description: When this node received it. }
        name: { type: string }
        from:
          type: string
          description: >-
            The member that sent it. Absent for Serf events, which do not identify their sender.
        time:
          type: integer
          format: int64
          minimum: 0
          description: Its Lamport time; only in a Serf cluster.
        coalesce:
          type: boolean
          description: True if only the newest event of this name matters.
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        text: { type: string, description: 'The payload, when it is UTF-8.' }
        base64:
          type: string
          contentEncoding: base64
          description: The payload; absent above 16 KiB.
    EventResult:
      type: object
      required: [name, bytes, members]
      properties:
        name: { type: string }
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        members:
          type: integer
          minimum: 0
          description: >-
            The other members that the event is being sent to: those that are alive or suspect.
        time:
          type: integer
          format: int64
          minimum: 0
          description: Its Lamport time; only in a Serf cluster.
    QueryAnswer:
      type: object
      description: The answer of a member, or `error` if its application reports one.
      required: [from, ms]
      properties:
        from: { type: string, description: The answering member. }
        ms: { type: number, minimum: 0, description: Milliseconds from the query to the answer. }
        bytes: { type: integer, minimum: 0, description: Size of the answer. }
        text: { type: string, description: 'The answer, when it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The answer. }
        error: { type: string, description: The human-readable reason why there is no answer. }
        detour: { type: string, description: 'The third member that relayed the answer, if any.' }
    QueryEnd:
      type: object
      description: The last line of a stream of answers.
      required: [silent]
      properties:
        silent:
          type: array
          description: The members that were queried and did not answer.
          items: { type: string }
    QueryResult:
      type: object
      required: [name, answers, failed, silent]
      properties:
        name: { type: string }
        answers:
          type: array
          description: In the order in which they arrived.
          items: { $ref: '#/components/schemas/QueryAnswer' }
        failed:
          type: array
          description: The members whose application reported an error. Only without Serf.
          items: { $ref: '#/components/schemas/QueryAnswer' }
        silent:
          type: array
          description: The members that were queried and did not answer.
          items: { type: string }
    TakenQuery:
      type: object
      required: [id, name, from, deadline, attempt, leaseUntil, limit, bytes, base64]
      properties:
        id:
          type: string
          description: 'The id of this lease, for the answer. It cannot be guessed.'
        name: { type: string }
        from: { type: string, description: The member that sent the query. }
        deadline:
          type: [string, 'null']
          format: date-time
          description: When the sender stops waiting, if known.
        attempt:
          type: integer
          minimum: 1
          maximum: 3
          description: How many times the query has been leased, including this time.
        leaseUntil: { type: string, format: date-time }
        limit:
          type: integer
          minimum: 0
          description: The maximum size of the answer, in bytes.
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
    Receipt:
      type: object
      description: The data of an event of type `receipt`.
      required: [at, id, result]
      properties:
        at: { type: string, format: date-time, description: When this node learned of it. }
        id: { $ref: '#/components/schemas/MessageID' }
        result: { $ref: '#/components/schemas/RecipientResult' }
    ServiceName:
      type: string
      description: >-
        A DNS label: 1 to 63 letters, digits and hyphens, without a hyphen at either end. Case is
        ignored.
      pattern: '^[A-Za-z0-9]([A-Za-z0-9-]{0,61}[A-Za-z0-9])?$'
    Certificate:
      type: object
      required: [host, source, state]
      properties:
        host: { type: string }
        source:
          type: string
          description: '`file` for `--public-cert`, `acme` for `--public-acme`, or `none`.'
        state: { type: string, description: '`valid`, `expired` or `missing`.' }
        file: { type: string, description: The path of a certificate from `--public-cert`. }
        issuer: { type: string }
        fingerprint: { type: string, description: 'The SHA-256, in hexadecimal.' }
        expiresAt: { type: string, format: date-time }
        untrusted:
          type: boolean
          description: >-
            True if it does not chain to a known root, and is not the hostname's only certificate
            file.
        trialIssuer:
          type: string
          description: >-
            The issuer of the current CA's certificate, if a better one is served instead.
        orderedFingerprint:
          type: string
          description: The fingerprint of the current CA's certificate, whether or not it is served.
        nextOrderAt:
          type: string
          format: date-time
          description: The next renewal, or the next attempt after a failure.
        orderedBy: { type: string, description: 'The gateway that is ordering it, or is about to.' }
        gateways:
          type: array
          description: >-
            The live gateways that have this certificate. Absent for a file, because the files of
            other gateways are not known.
          items: { type: string }
        error:
          type: string
          description: >-
            Why the certificate could not be obtained or renewed, with the CA's message if there is
            one.
        failedBy: { type: string, description: The gateway whose order failed with that error. }
        failingSince: { type: string, format: date-time }
        testFailure:
          type: string
          description: Why a gateway could not fetch a challenge itself.
        advice: { type: string, description: What to do next. }

    TrafficRow:
      type: object
      required: [service, requests, errors, refused, perSecond]
      properties:
        service: { type: string }
        member: { type: string, description: Absent for a service as a whole. }
        id: { type: string, description: Absent if the instance has no id. }
        requests:
          type: integer
          format: int64
          description: >-
            A WebSocket, an event stream or a forwarded connection is counted when it begins. A
            restart resets a node's counts.
        errors:
          type: integer
          format: int64
          description: >-
            Responses with 5xx, interrupted responses, failed connections, and requests that pingd
            rejected itself, for example because there was no healthy instance.
        refused:
          type: integer
          format: int64
          description: Responses with 4xx.
        redirected: { type: integer, format: int64, description: Responses with 3xx except 304. }
        abandoned:
          type: integer
          format: int64
          description: Requests whose client disconnected or stalled before the response began.
        perSecond: { type: number }
        p50Ms:
          type: number
          description: >-
            The median latency until the response began. Absent if there were no responses.
        p99Ms:
          type: number
          description: >-
            The 99th percentile of that latency. It is rounded up, so it may be a third too high.
            Only the application's responses count.
    SiteTraffic:
      type: object
      required: [site, gateways, inMaintenance, figures]
      properties:
        site:
          type: string
          description: The hostname, with its path prefix if the service has only one there.
        gateways:
          type: array
          description: The gateways that publish the site.
          items: { type: string }
        inMaintenance:
          type: array
          description: The gateways that show the maintenance page instead.
          items: { type: string }
        figures: { $ref: '#/components/schemas/TrafficRow' }
    LoggedRequest:
      type: object
      required: [at, gateway, failed, durationMs, repeated]
      properties:
        at: { type: string, format: date-time, description: When the request ended. }
        gateway: { type: string }
        failed: { type: boolean, description: False if it was only slow. }
        host:
          type: string
          description: Absent for a TCP connection, as are the next two fields.
        method: { type: string }
        path: { type: string, description: 'The path without the query, truncated to 256 bytes.' }
        status: { type: integer, description: Absent if the client received no response. }
        durationMs:
          type: number
          description: The time until the response began, or until the request ended without one.
        site: { type: string }
        service: { type: string }
        member: { type: string, description: Absent if the request did not reach an instance. }
        instance: { type: string }
        requestId: { type: string }
        error: { type: string, description: 'As in the access log, or `redirect-loop`.' }
        reason: { type: string }
        repeated: { type: boolean, description: True for an attempt that was retried elsewhere. }
    FailedRequest:
      type: object
      required: [at, gateway, service, code, repeated]
      properties:
        at: { type: string, format: date-time }
        gateway: { type: string }
        service: { type: string }
        site:
          type: string
          description: Absent if the request did not come through a public listener.
        member: { type: string, description: Absent if the request did not reach an instance. }
        id: { type: string, description: Absent if the instance has no id. }
        code: { type: string, description: "An error code, or the application's `status 500`." }
        reason: { type: string }
        repeated: { type: boolean, description: Whether the request was retried afterwards. }

    Service:
      type: object
      required: [name, healthy, instances]
      properties:
        name: { type: string }
        healthy: { type: integer, description: The number of healthy instances. }
        instances:
          type: array
          description: Sorted by member name, and then by id.
          items: { $ref: '#/components/schemas/Instance' }
        notKnown:
          type: array
          description: Up to 20 members that may have other instances than these. Usually absent.
          items: { type: string }
        complete:
          type: boolean
          description: In `GET /services/{name}`, the same as in `GET /services`.
    Instance:
      type: object
      description: One instance of a service.
      required: [member, health, since, scheme]
      properties:
        member: { type: string }
        health:
          type: string
          description: |
            `healthy`, `starting`, `failing`, `draining` or `unknown`; or the member's state, if
            that is `suspect`, `dead` or `left`. In an event, it can also be `removed`. Clients must
            accept other values.

            An instance is `starting` until its first check has completed; a registered one has a
            minute to pass it. It is `failing` as soon as a connection is refused, or after three
            failed checks in a row, and `healthy` again after two successful checks. `unknown`
            stands for a state from a later release.
        since: { type: string, format: date-time, description: When the health last changed. }
        reason: { type: string, description: Why the instance receives no requests. }
        scheme: { type: string, description: '`http`, `https` or `tcp`.' }
        address:
          type: string
          description: >-
            The `host:port` at which other hosts can reach the application without the proxy. Absent
            if only its own member can reach it.
        id:
          type: string
          description: >-
            Unique among the member's instances of the service. Absent if the member does not name
            its instances. If the address has a hostname, each of its IP addresses is an instance,
            with the ids `ID`, `ID-2` and so on. Drain and resume them together, by `ID`.
        weight:
          type: integer
          description: Its share of the requests, from 1 to 10,000. Absent if not known.
        tags: { type: array, items: { type: string } }
        publish:
          type: array
          items: { type: string }
          description: >-
            The hostnames that it announces. `GET /status` reports any that is not served.
        note:
          type: string
          description: >-
            A caveat, in one sentence. For example, the check passes only through a redirect, the
            DNS resolver does not respond for the hostname, or the entry represents instances that
            are not known.
    OwnInstance:
      type: object
      required: [service, instance, open]
      properties:
        service: { type: string }
        instance: { $ref: '#/components/schemas/Instance' }
        open:
          type: integer
          description: Requests that the node is still proxying to these instances.
        instances:
          type: array
          description: >-
            All selected instances. `instance` is one that has not reached the requested state, or
            else the first.
          items: { $ref: '#/components/schemas/Instance' }
    InstanceId:
      type: string
      pattern: '^[A-Za-z0-9][A-Za-z0-9._-]{0,62}$'
    StreamTime:
      description: From `0s` to `24h`.
      type: string
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    Registration:
      type: object
      required: [address]
      additionalProperties: false
      properties:
        address:
          type: string
          description: >-
            `http://`, `https://` or `tcp://`, followed by an IP address or `localhost`, and a port.
            For static files, use `file:` and the absolute path of a directory; `check` and
            `connections` are then not allowed.
        fallback:
          type: string
          description: >-
            The file to serve for pages that are not in the directory, such as `/index.html`.
        weight:
          type: integer
          minimum: 1
          maximum: 10000
          description: The share of the requests. The default is 100.
        tags:
          type: array
          maxItems: 8
          items: { type: string, pattern: '^[!-+\--~]{1,63}$' }
        publish:
          type: array
          maxItems: 16
          items: { type: string, maxLength: 253 }
          description: >-
            Hostnames, such as `blog.example.com`, under which gateways serve the service until it
            is retired. A gateway's `--public-domain` must allow them. See `docs/proxy/proxy.md`.
        connections:
          type: integer
          minimum: 1
          maximum: 65535
          description: >-
            The maximum number of connections to the application. By default, only `--proxy-streams`
            limits them.
        ttl:
          type: string
          description: >-
            How long the registration lasts without a renewal, from `1s` to `24h`. It starts again
            when the node restarts.
        replace:
          type: boolean
          description: >-
            Drain the node's older instances of the service once this one is healthy. A replaced
            instance is removed after its last request. If it has a `ttl`, it stays until it is
            deleted or expires, so that its owner can see `replacedBy`. An instance from the
            settings stays drained until it is resumed or its address changes.
        replaceSettings:
          type: boolean
          description: >-
            Like `replace`, but drains only the instances that are defined in the settings.
        endStreams: { $ref: '#/components/schemas/StreamTime' }
        check:
          type: string
          description: >-
            The path or URL for the health check's GET request. Without it, the first `GET /` must
            return a status below 500.
        checkHost: { type: string, description: The `Host` of that request. }
        checkStatus: { type: string, description: 'The statuses that pass, like `200-299,401`.' }
        checkTimeout: { type: string, description: 'From `10ms` to `1h`.' }
        checkInterval: { type: string, description: 'From `10ms` to `1h`.' }
    InstanceDetails:
      type: object
      required: [service, instance, target, source, open, settled, stored]
      properties:
        service: { type: string }
        instance: { $ref: '#/components/schemas/Instance' }
        target: { type: string, description: The address to which the node proxies requests. }
        source: { type: string, description: '`settings` or `registration`.' }
        open: { type: integer, description: Requests that the node is proxying to the instance. }
        settled:
          type: boolean
          description: >-
            Whether the instance is healthy at its latest address, and every instance that it
            replaces has drained.
        stored:
          type: boolean
          description: >-
            Whether the registration or removal is in the journal, and so survives a restart.
        nextTarget: { type: string, description: A new address that has not passed its check yet. }
        checkFailure: { type: string, description: Why the last check failed. }
        replacedBy: { type: string, description: The id of the instance that has replaced it. }
        expires: { type: string, format: date-time }
        notes:
          type: array
          items: { type: string }
          description: >-
            Why hostnames that this request added will not be served, in one sentence each.
    ServiceEvent:
      type: object
      description: The data of an event of type `service-update`.
      required: [at, service, instance]
      properties:
        at: { type: string, format: date-time }
        service: { type: string }
        instance: { $ref: '#/components/schemas/Instance' }
    EventType:
      type: string
      enum:
        - member-join
        - member-update
        - member-suspect
        - member-alive
        - member-dead
        - member-leave
        - message
        - ping
        - pong
        - user-event
        - receipt
        - service-update
        - gap
    Message:
      type: object
      required: [seq, receivedAt, from, via, bytes]
      properties:
        seq: { $ref: '#/components/schemas/SequenceNumber' }
        receivedAt:
          type: string
          format: date-time
          description: The time by this node's clock.
        from:
          type: [string, 'null']
          description: >-
            The member at the packet's source address, or this node itself. A source address can be
            forged. `null` for a stream, which does not identify its sender, and for a packet from
            an unknown address.
        via:
          type: string
          enum: [stream, lane, packet, local]
          description: '`packet` for best-effort messages and gossip.'
        topic: { $ref: '#/components/schemas/Topic' }
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        key:
          type: string
          description: >-
            Only in messages of the ping/pong demo, which have no fields other than `key` and
            `value`.
        value:
          type: integer
          format: int64
          minimum: 0
          description: Only in messages of the ping/pong demo, up to 2^64-1.
        text: { type: string, description: 'The payload, when it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
    ConsumerName:
      type: string
      minLength: 1
      maxLength: 255
      pattern: '^[^\x00-\x1F\x7F]+$'
      description: 1 to 255 bytes without control characters.
    Lease:
      type: object
      required: [consumer, messages, leaseUntil, behind, lost, dead]
      properties:
        consumer: { $ref: '#/components/schemas/ConsumerName' }
        messages:
          type: array
          items:
            allOf:
              - { $ref: '#/components/schemas/Message' }
              - type: object
                required: [attempt]
                properties:
                  attempt:
                    type: integer
                    minimum: 1
                    description: How many times the message has been delivered, including this time.
        leaseUntil:
          type: [string, 'null']
          format: date-time
          description: >-
            When the lease expires, and other clients with this consumer name can receive the
            messages. Null if there are no messages.
        behind:
          type: integer
          minimum: 0
          description: Messages that the consumer has not received yet.
        lost:
          type: integer
          minimum: 0
          description: >-
            Messages that were deleted from the inbox before the consumer acknowledged them. For a
            new consumer that is the first reader after such a loss, it counts all messages that
            this inbox has deleted unread.
        dead:
          type: integer
          minimum: 0
          description: Messages that have become dead letters.
    AckRequest:
      type: object
      required: [consumer, seqs]
      additionalProperties: false
      properties:
        consumer: { $ref: '#/components/schemas/ConsumerName' }
        seqs:
          type: array
          maxItems: 10000
          items: { $ref: '#/components/schemas/SequenceNumber' }
    AckResult:
      type: object
      required: [acknowledged, unknown]
      properties:
        acknowledged: { type: integer, minimum: 0 }
        unknown: { type: array, items: { $ref: '#/components/schemas/SequenceNumber' } }
    DeadLetters:
      type: object
      required: [letters]
      properties:
        letters:
          type: array
          items:
            type: object
            required: [number, consumer, attempts, message]
            properties:
              number: { $ref: '#/components/schemas/SequenceNumber' }
              consumer: { $ref: '#/components/schemas/ConsumerName' }
              attempts:
                type: integer
                minimum: 1
                description: >-
                  How many times the message was delivered; 1 if it was damaged before any delivery.
              message: { $ref: '#/components/schemas/Message' }
              damaged:
                type: boolean
                description: >-
                  True if the payload is omitted because the message failed its checksum. A damaged
                  message cannot be retried, and readers other than consumers see a `gap` in its
                  place.
    Consumers:
      type: object
      required: [consumers]
      properties:
        consumers:
          type: array
          items:
            type: object
            required: [name, next, leased, behind]
            properties:
              name: { $ref: '#/components/schemas/ConsumerName' }
              next:
                type: integer
                format: int64
                minimum: 1
                description: The number of the first message that the consumer has not received.
              leased:
                type: integer
                minimum: 0
                description: Messages that the consumer has received but not acknowledged.
              behind:
                type: integer
                minimum: 0
                description: >-
                  Messages that the consumer has not received. Pings count only if it reads them.
              lost:
                type: integer
                format: int64
                minimum: 0
                description: >-
                  Messages that were deleted before the consumer acknowledged them, counted since
                  its creation. This includes those for which there was no space among the dead
                  letters, but not pings.
              topics:
                type: array
                items: { $ref: '#/components/schemas/Topic' }
                description: Empty if the consumer receives all messages.
              idleSeconds:
                type: integer
                minimum: 0
                description: >-
                  How long messages have been waiting without a request from the consumer. Absent if
                  no message is waiting.

    Outbox:
      type: object
      required: [messages, bytes, recipients]
      properties:
        messages: { type: integer, minimum: 0, description: The copies for the listed members. }
        bytes: { type: integer, format: int64, minimum: 0, description: Their size. }
        recipients:
          type: array
          description: The members that have messages waiting, sorted by name.
          items: { $ref: '#/components/schemas/OutboxRecipient' }
        following:
          type: integer
          minimum: 0
          description: With `to`, the copies that were sent with `follow`.
        followingBytes: { type: integer, format: int64, minimum: 0, description: Their size. }

    JobId:
      type: string
      description: A job keeps its id across attempts.
      pattern: '^[0-9a-f]{32}$'
    JobDelay:
      type: string
      description: From `0s` to `8760h`, which is 365 days.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    JobLifetime:
      type: string
      description: >-
        From `1s` to `8760h`. The default is `168h`. A job normally expires within a second or two
        of its deadline. Behind a large backlog with a longer `ttl`, expiry can take 50 s per
        100,000 jobs, but no worker receives the job in that time.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    JobBackoff:
      type: string
      description: >-
        Up to `24h`; the default is `10s`. The back-off doubles with each failure, up to an hour or
        its initial value, whichever is longer. Each actual delay is between 50 % and 100 % of it.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    JobAttempts:
      type: integer
      minimum: 1
      maximum: 10000
      description: The default is 60.
    NewJob:
      type: object
      description: 'Exactly one payload of at most 1 MiB: `text`, `json` or `base64`.'
      additionalProperties: false
      properties:
        text: { type: string, description: The payload is this text in UTF-8. }
        json:
          description: >-
            The payload is this value, without white space. Null counts as absent if there is
            another payload.
        base64:
          type: string
          contentEncoding: base64
          pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$'
          description: The payload is these bytes.
        delay: { $ref: '#/components/schemas/JobDelay' }
        ttl: { $ref: '#/components/schemas/JobLifetime' }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        backoff: { $ref: '#/components/schemas/JobBackoff' }
        attributes: { $ref: '#/components/schemas/JobAttributes' }
    NewJobs:
      type: object
      required: [jobs]
      additionalProperties: false
      properties:
        jobs: { type: array, minItems: 1, maxItems: 10000, items: { $ref: '#/components/schemas/NewJob' } }
    JobAttributes:
      type: object
      description: >-
        String values that accompany the payload, limited to 64 KiB in total. A name consists of 1
        to 256 letters, digits, `.`, `-` and `_`.
      maxProperties: 16
      additionalProperties: { type: string }
    JobFailure:
      type: object
      required: [attempt, at]
      properties:
        attempt: { type: integer, minimum: 0 }
        at: { type: string, format: date-time }
        worker: { type: string }
        error:
          type: string
          description: The error that the worker reported, or a note that its lease expired.
    JobFailures:
      type: array
      description: The last three failed attempts, oldest first. A job that is `done` shows none.
      items: { $ref: '#/components/schemas/JobFailure' }
    Job:
      type: object
      required: [id, state, attempt, attempts, failures]
      properties:
        id: { $ref: '#/components/schemas/JobId' }
        state:
          type: string
          description: '`waiting`, `running`, `delayed`, `dead`, `damaged` or `done`.'
        cancelled:
          type: boolean
          description: >-
            True if an operator has cancelled, purged or discarded the job, or if it is a dead
            letter that has moved to the `deadLetterQueue`. Otherwise absent.
        attempt:
          type: integer
          minimum: 0
          description: The number of attempts that have started.
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        addedAt:
          type: string
          format: date-time
          description: >-
            When the job was added. Absent if an early release stored the job without this time.
        ageSeconds: { type: integer, minimum: 0, description: The time since `addedAt`. }
        dueAt:
          type: string
          format: date-time
          description: When a waiting or delayed job becomes due.
        worker: { type: string, description: The worker that held the latest lease. }
        runningSeconds:
          type: integer
          minimum: 0
          description: How long a running job has been leased.
        leaseEndsAt: { type: string, format: date-time }
        failures: { $ref: '#/components/schemas/JobFailures' }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        attributes: { $ref: '#/components/schemas/JobAttributes' }
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that may know a newer state. In a page, this appears once for all jobs.
    JobPage:
      type: object
      required: [queue, jobs, notKnown]
      properties:
        queue: { type: string }
        jobs: { type: array, items: { $ref: '#/components/schemas/Job' } }
        after:
          type: string
          description: Present if there may be more jobs. Pass it as `after` to get the next page.
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more jobs, but are down or did not respond.
    JobIds:
      type: object
      required: [ids]
      additionalProperties: false
      properties:
        ids:
          type: array
          maxItems: 1000
          items: { $ref: '#/components/schemas/JobId' }
          description: Ids of jobs in this queue. A single id does not need a list.
    SteeredJobs:
      type: object
      required: [queue, done, unknown, notKnown]
      properties:
        queue: { type: string }
        done: { type: integer, minimum: 0, description: The jobs that were changed. }
        unknown:
          type: array
          items: { type: string }
          description: >-
            The ids that match no job. For `run`, those that match no delayed job, and for `free`,
            no running job.
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that could not be reached, and may have these jobs. Such a member may continue
            to lease out cancelled jobs until a member that knows of the change reaches it. If the
            list is empty, no cancelled job starts.
    PurgeRequest:
      type: object
      additionalProperties: false
      properties:
        states:
          type: array
          minItems: 1
          items: { type: string, enum: [waiting, delayed, running] }
          description: >-
            The states of the jobs to delete; by default all three. A single state does not need a
            list.
        cutoff:
          type: string
          format: date-time
          description: >-
            Jobs added after this time are kept. The default is now. A time in the future returns
            400.
    PurgedJobs:
      type: object
      required: [queue, deleted, more, cutoff, notKnown]
      properties:
        queue: { type: string }
        deleted: { type: integer, minimum: 0 }
        more:
          type: boolean
          description: >-
            True if the purge did not finish within 10 s. Repeat the request with this `cutoff`.
        cutoff:
          type: string
          format: date-time
          description: Jobs added after this time were kept.
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that could not be reached. A job that only they have is not deleted. Such a
            member may continue to lease out purged jobs until a member that knows of the purge
            reaches it. If the list is empty, no purged job starts.
    QueueSettings:
      type: object
      description: A setting that has not been set is absent.
      required: [paused]
      properties:
        lease:
          type: string
          description: The lease duration for workers that do not specify one.
        delay: { type: string }
        ttl: { type: string }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        backoff: { type: string }
        sqsWait:
          type: string
          description: How long an SQS poll waits if it does not specify a time.
        maxWait:
          type: string
          description: How long a job may be due or running before that is reported as a problem.
        deadLetterQueue:
          type: string
          description: The queue to which dead letters move. SQS's `RedrivePolicy` sets it.
        paused:
          type: boolean
          description: Whether the queue is paused, so that workers receive no jobs.
        copies:
          type: integer
          minimum: 1
          maximum: 2
          description: After a change, the number of disks that store it.
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that could not be reached, and may use different settings. Such a member may
            continue to lease out the jobs of a paused queue until a member that knows of the change
            reaches it. If the list is empty, no such job starts. Absent when the settings are
            nested in a queue.
        defaults: { $ref: '#/components/schemas/QueueDefaults' }
    QueueDefaults:
      type: object
      description: >-
        The values that the node uses for absent settings. Omitted when the settings are nested in a
        queue.
      required: [lease, delay, ttl, attempts, backoff]
      properties:
        lease: { type: string }
        delay: { type: string }
        ttl: { type: string }
        attempts: { type: integer }
        backoff: { type: string }
    QueueSettingsChange:
      type: object
      additionalProperties: false
      description: The values have the same ranges as a lease and a job's options.
      properties:
        lease: { type: [string, 'null'] }
        delay: { type: [string, 'null'] }
        ttl: { type: [string, 'null'] }
        attempts: { type: [integer, 'null'], minimum: 1, maximum: 10000 }
        backoff: { type: [string, 'null'] }
        sqsWait: { type: [string, 'null'], description: From `0s` to `20s`. }
        maxWait: { type: [string, 'null'], description: From `1s` to `365d`. }
        paused: { type: [boolean, 'null'] }
    JobFailureReport:
      type: object
      required: [tokens]
      additionalProperties: false
      properties:
        tokens:
          type: array
          maxItems: 1000
          items: { type: string }
          description: Tokens from leases of this queue. A single token does not need a list.
        error:
          type: string
          description: Why the attempt failed. The first 1,024 bytes are kept.
        retry:
          type: boolean
          default: true
          description: If false, the jobs become dead letters immediately.
    AddedJobs:
      type: object
      required: [queue, ids, copies]
      properties:
        queue: { type: string }
        ids:
          type: array
          items: { $ref: '#/components/schemas/JobId' }
          description: One id for each job, in the order of the request.
        copies:
          type: integer
          minimum: 1
          maximum: 2
          description: >-
            The number of disks that store all the jobs; 1 if no second holder could be reached.
    LeasedJobs:
      type: object
      required: [queue, jobs]
      properties:
        queue: { type: string }
        leaseSeconds:
          type: number
          description: How long the leases last. Absent if there are no jobs.
        jobs: { type: array, items: { $ref: '#/components/schemas/LeasedJob' } }
    LeasedJob:
      type: object
      required: [id, token, attempt, attempts, bytes, base64]
      properties:
        id: { $ref: '#/components/schemas/JobId' }
        token:
          type: string
          description: Identifies this lease in `ack`, `extend` and `release`.
        attempt: { type: integer, minimum: 1, description: 1 for the first attempt. }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        json: { description: 'The payload, if it is JSON with at most 24 levels.' }
        attributes: { $ref: '#/components/schemas/JobAttributes' }
        addedAt:
          type: string
          format: date-time
          description: >-
            When the job was added. Absent if an early release stored the job without this time.
    JobTokens:
      type: object
      required: [tokens]
      additionalProperties: false
      properties:
        tokens:
          type: array
          maxItems: 1000
          items: { type: string }
          description: Tokens from leases of this queue. A single token does not need a list.
    JobTokensResult:
      type: object
      required: [done, expired]
      properties:
        done:
          type: integer
          minimum: 0
          description: The tokens whose job was finished, or whose lease was extended or released.
        expired:
          type: array
          items: { type: string }
          description: >-
            The tokens whose lease is over, because the job has since been released, leased again,
            finished or given up.
    DeadJobs:
      type: object
      required: [queue, jobs, dead, notKnown]
      properties:
        queue: { type: string }
        jobs: { type: array, items: { $ref: '#/components/schemas/DeadJob' } }
        dead:
          type: integer
          minimum: 0
          description: The total number of dead letters in the queue.
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more jobs, but are down or did not respond.
    DeadJob:
      type: object
      required: [id, reason, attempts, diedAt, bytes, base64, failures]
      properties:
        id: { $ref: '#/components/schemas/JobId' }
        reason:
          type: string
          enum: [attempts, ttl]
          description: >-
            What the job ran out of. It is also `attempts` for a job without an intact copy.
        attempts: { type: integer, minimum: 0, description: How many times the job was leased. }
        diedAt: { type: string, format: date-time }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        givenUp:
          type: boolean
          description: True if a worker stopped further attempts with `"retry":false`.
        damaged:
          type: boolean
          description: True if the payload is omitted because it failed its checksum.
        addedAt:
          type: string
          format: date-time
          description: >-
            When the job was added. Absent if an early release stored the job without this time.
        attributes: { $ref: '#/components/schemas/JobAttributes' }
        failures: { $ref: '#/components/schemas/JobFailures' }
    DeadJobsRequest:
      type: object
      description: Either `ids` or `all`.
      additionalProperties: false
      properties:
        ids:
          type: array
          maxItems: 1000
          items: { $ref: '#/components/schemas/JobId' }
          description: Ids of jobs in this queue. A single id does not need a list.
        all:
          type: boolean
          description: >-
            True selects all dead letters. Such a request runs for at most 10 s. If its response
            contains `after`, repeat the request with that field.
        after: { $ref: '#/components/schemas/JobId' }
    DeadJobsResult:
      type: object
      required: [queue, done, unknown, left, notKnown]
      properties:
        queue: { type: string }
        done:
          type: integer
          minimum: 0
          description: The dead letters that were retried or discarded.
        unknown:
          type: array
          items: { type: string }
          description: The given ids that match no dead letter.
        left:
          type: integer
          minimum: 0
          description: The dead letters that the queue still has.
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that may have more dead letters, but are down, did not respond or are moving
            jobs.
        after: { $ref: '#/components/schemas/JobId' }
    JobQueue:
      type: object
      required: [name, waiting, running, delayed, dead, failing, workers, holders, onOneDisk, bytes]
      properties:
        name: { type: string }
        waiting:
          type: integer
          minimum: 0
          description: Jobs that are ready to be leased.
        running:
          type: integer
          minimum: 0
          description: Jobs that are leased to a worker.
        delayed:
          type: integer
          minimum: 0
          description: Jobs that are waiting for their delay, or for the back-off after a failure.
        dead:
          type: integer
          minimum: 0
          description: Dead letters.
        failing:
          type: integer
          minimum: 0
          description: Waiting, running and delayed jobs that have failed three times or more.
        oldestSeconds:
          type: integer
          minimum: 0
          description: How long the first waiting job has been due. Absent if no job is waiting.
        workers:
          type: integer
          minimum: 0
          description: Workers that are polling or hold a lease, or did so in the last few seconds.
        holders:
          type: array
          items: { type: string }
          description: The members that store the queue; the first serves it.
        onOneDisk:
          type: integer
          minimum: 0
          description: >-
            Jobs and dead letters that only one reachable member is known to have. A member that has
            restarted must confirm its copies again. While both holders are doing so, a job counts
            twice.
        bytes:
          type: integer
          format: int64
          minimum: 0
          description: >-
            The size that counts towards `limitBytes`. Each job counts with its payload, attributes
            and errors, plus 256 bytes.
        limitBytes:
          type: integer
          format: int64
          minimum: 0
          description: The `--queue-bytes` of the first holder; absent if it is not known.
        damaged:
          type: integer
          minimum: 1
          description: >-
            Copies of jobs that failed their checksum and have not been repaired. Absent if there
            are none.
        lastError:
          type: string
          description: The latest error of a failing or dead job. Requires the permission `read`.
        settings: { $ref: '#/components/schemas/QueueSettings' }
        notKnown:
          type: array
          items: { type: string }
          description: The same as in `GET /queues`, where it appears once for all queues.
    QueueList:
      type: object
      required: [queues, notKnown]
      properties:
        queues: { type: array, items: { $ref: '#/components/schemas/JobQueue' } }
        notKnown:
          type: array
          items: { type: string }
          description: >-
            Members that may have more jobs, but are down, did not respond or are moving jobs. It
            also lists a holder that has returned, until that holder has caught up with what was
            done without it.
    Holding:
      type: object
      required: [holding, jobs, onlyHere]
      properties:
        holding: { type: boolean, description: Whether the node holds queues. }
        jobs:
          type: integer
          minimum: 0
          description: >-
            The jobs and dead letters on this node's disk. After a drain, they stay there as second
            copies while only one other member holds queues.
        onlyHere:
          type: integer
          minimum: 0
          description: >-
            How many of those jobs have no copy at another reachable member. They would be lost with
            this disk. Copies at drained members do not count.
        wasHolding:
          type: boolean
          description: >-
            After a resume, true if the node was already holding queues, so that nothing changed.
    Stranded:
      type: object
      required: [inbox, deadLetters, outbox]
      properties:
        inbox:
          type: integer
          minimum: 0
          description: Messages that are waiting for a reader.
        deadLetters: { type: integer, minimum: 0 }
        outbox:
          type: integer
          minimum: 0
          description: Copies of durable messages that are waiting for their recipient.
        jobs:
          type: integer
          minimum: 0
          description: Jobs that no other member has or could take over.
        jobsAtDrained:
          type: integer
          minimum: 1
          description: >-
            Additional jobs whose only other copy is at a drained member. Absent if there are none.
        queueSettings:
          type: array
          items: { type: string }
          description: >-
            The queues whose settings no other holder can take over. Absent if there are none.

    ForgetPreview:
      type: object
      required: [name, listed, outboxes, notKnown]
      properties:
        name: { type: string }
        listed: { type: boolean, description: Whether this node lists the member. }
        outboxes:
          type: array
          description: >-
            The nodes at which durable messages are waiting for the member, sorted by name.
          items: { $ref: '#/components/schemas/ForgetPreviewOutbox' }
        notKnown:
          type: array
          description: The nodes that did not report their waiting messages.
          items: { type: string }
        mayHaveJobs:
          type: boolean
          description: Whether the member has died or stopped without handing its jobs over.
        undone:
          type: array
          description: >-
            Where the member would remain listed, such as in Consul's WAN pool, in one sentence
            each.
          items: { type: string }

    ForgetPreviewOutbox:
      type: object
      required: [node, cancelled, kept]
      properties:
        node: { type: string }
        cancelled:
          type: integer
          minimum: 0
          description: Messages that the node would delete.
        kept:
          type: integer
          minimum: 0
          description: Messages sent with `follow`, which would continue to wait for another owner.

    ConsumerPreview:
      type: object
      required: [name, discarded, leased, kept, repeated, inUse]
      properties:
        name: { type: string }
        discarded:
          type: integer
          minimum: 0
          description: >-
            Messages that the consumer has not acknowledged, and that would no longer be kept for
            it.
        leased:
          type: integer
          minimum: 0
          description: >-
            How many of those it has leased. A running worker would receive only the others.
        kept:
          type: integer
          minimum: 0
          description: Durable messages that no reader has fetched, and that would continue to wait.
        repeated:
          type: integer
          minimum: 0
          description: >-
            Stored messages that the consumer has already passed, and that a later consumer with
            this name would receive.
        inUse:
          type: boolean
          description: >-
            Whether a worker is running under this name. That worker would receive nothing twice.

    BulkResult:
      type: object
      required: [consumer, done, left, through]
      properties:
        consumer: { type: string }
        done:
          type: integer
          minimum: 0
          description: The dead letters that were retried or discarded.
        left:
          type: integer
          minimum: 0
          description: How many of the selected dead letters remain.
        through:
          type: integer
          format: int64
          minimum: 0
          description: The highest number that was selected.

    OutboxRecipient:
      type: object
      required: [name, messages, bytes, ageSeconds, expiresAt, reason]
      properties:
        name: { type: string }
        messages: { type: integer, minimum: 1 }
        bytes:
          type: integer
          minimum: 0
          description: The size of the payloads and names, plus 64 bytes for each message.
        ageSeconds:
          type: integer
          minimum: 0
          description: How long the oldest message has waited.
        expiresAt:
          type: string
          format: date-time
          description: When the `ttl` of the oldest message expires; the year 9999 if it has none.
        reason: { $ref: '#/components/schemas/OutboxReason' }

    OutboxReason:
      type: string
      description: |
        Why durable messages are waiting. Later versions may add reasons.

        - `sending`: they are in transit.
        - `member-away`: the member is dead or has left.
        - `inbox-full`: its inbox is full of unread messages.
        - `unread`: it has no data directory, and confirms messages only when they are read.
        - `not-confirmed`: it is considered alive, but cannot be reached or cannot store them.
      example: member-away

    Cancelled:
      type: object
      required: [node, messages, bytes]
      properties:
        node: { type: string, description: The node whose outbox had the messages. }
        messages: { type: integer, minimum: 0 }
        bytes: { type: integer, format: int64, minimum: 0 }
    Messages:
      type: object
      required: [messages, next, oldest, gap]
      properties:
        messages:
          type: array
          items: { $ref: '#/components/schemas/Message' }
        next:
          type: integer
          format: int64
          minimum: 1
          description: Subtract one from this to get the `after` for the next request.
        oldest:
          type: integer
          format: int64
          minimum: 1
          description: >-
            The number of the oldest message in the inbox, or of the next one if the inbox is empty.
        gap: { type: boolean, description: Whether any requested messages are no longer available. }
    MemberEvent:
      type: object
      description: The data of an event about a member.
      required: [at, member]
      properties:
        at: { type: string, format: date-time, description: When this node saw it. }
        member: { $ref: '#/components/schemas/Member' }
    Gap:
      type: object
      description: The data of an event of type `gap`.
      required: [reason]
      properties:
        reason: { type: string, enum: [forgotten, too-slow, restarted, unknown-number, new] }
        first: { type: integer, format: int64, description: The first number that is missing. }
        last: { type: integer, format: int64, description: The last number that is missing. }
        undelivered:
          type: boolean
          description: >-
            True if the gap represents user events that may never have reached this node. Either
            their sender dropped them, or a member died, returned after being declared dead, or was
            removed from the list.
        from: { type: string, description: 'The member that sent those events, if known.' }
    BroadcastRequest:
      type: object
      description: 'Exactly one payload: `key` with `value`, `text`, `json` or `base64`.'
      additionalProperties: false
      properties:
        key:
          type: string
          description: The payload is `{"key":…,"value":…}`, formatted as Go would.
        value:
          type: integer
          format: int64
          minimum: 0
          description: Used with `key`. Digits only, up to 2^64-1.
        text: { type: string, description: The payload is this text in UTF-8. }
        json:
          description: >-
            The payload is this value, without white space. Null counts as absent if there is
            another payload.
        base64:
          type: string
          contentEncoding: base64
          pattern: '^([A-Za-z0-9+/]{4})*([A-Za-z0-9+/][AQgw]==|[A-Za-z0-9+/]{2}[AEIMQUYcgkosw048]=)?$'
          description: The payload is these bytes.
    BroadcastResult:
      type: object
      required: [id, bytes, members]
      properties:
        id: { $ref: '#/components/schemas/MessageID' }
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        members:
          type: integer
          minimum: 0
          description: The other members that are alive or suspect.
    MessageID:
      type: string
      description: A ULID. In a durable batch, it is followed by a dot and the line number.
      pattern: '^[0-7][0-9A-HJKMNP-TV-Z]{25}(\.[0-9]+)?$'
    ClusterStatus:
      type: object
      required: [ok, verdict, unchecked, unseen, at, node, counts, findings, promises]
      properties:
        ok: { type: boolean, description: Whether the verdict is `well`. }
        verdict: { $ref: '#/components/schemas/Verdict' }
        unchecked:
          type: array
          description: 'What is recovering or could not be checked, each in a sentence.'
          items: { type: string }
        unseen:
          type: array
          description: >-
            What the verdict does not cover, each in a sentence.
          items: { type: string }
        promises:
          type: array
          description: >-
            The promises from which the verdict follows. There are up to 50 for each subject, worst
            first, plus one that summarises the rest.
          items: { $ref: '#/components/schemas/HealthPromise' }
        at: { type: string, format: date-time }
        traffic:
          type: object
          description: >-
            The requests of the last minute, as in `GET /traffic`. Absent if there are no sites.
          required: [sites, omitted, notKnown]
          properties:
            sites:
              type: array
              description: Up to 20 sites, worst first.
              items: { $ref: '#/components/schemas/SiteTraffic' }
            omitted: { type: integer, description: How many more sites there are. }
            notKnown:
              type: array
              description: The gateways whose requests are missing.
              items: { type: string }
        node:
          type: object
          description: The responding node.
          required: [name, version, address, uptimeSeconds, healthScore, ready]
          properties:
            name: { type: string }
            version: { type: string, description: The version of pingd. }
            address:
              type: string
              description: 'The address that the node announces, `ip:port`.'
            uptimeSeconds: { type: number, format: double, minimum: 0 }
            healthScore:
              type: integer
              minimum: 0
              description: Lifeguard's health score; 0 is healthy.
            ready: { type: boolean }
        reports:
          type: object
          description: >-
            Which live members' findings are included in the response. Absent with `local`, and at
            an observer.
          required: [current, older, missing, unable]
          properties:
            current:
              type: integer
              description: The number of members whose findings are current, including this node.
            older:
              type: array
              description: The members with the finding `member-too-old`.
              items: { type: string }
            missing:
              type: array
              description: The members whose findings are stale or missing.
              items: { type: string }
            unable:
              type: integer
              description: >-
                The number of members that cannot report findings, such as those that are not pingd.
        counts:
          type: object
          description: The number of members in each state.
          required: [alive, suspect, dead, left]
          properties:
            alive: { type: integer, minimum: 0 }
            suspect: { type: integer, minimum: 0 }
            dead: { type: integer, minimum: 0 }
            left: { type: integer, minimum: 0 }
        findings:
          type: array
          items: { $ref: '#/components/schemas/Finding' }
    Verdict:
      type: string
      description: >-
        `wrong`: a promise is broken, and an error or a warning explains why. `unknown`: something
        is recovering, or could not be checked. `well`: every promise was observed to hold.
      enum: [well, wrong, unknown]
    HealthPromise:
      type: object
      description: One condition for the verdict `well`, and what was observed about it.
      required: [subject, state, wanted, seen, ageSeconds, findings]
      properties:
        subject:
          type: string
          description: >-
            `members`, `site`, `service`, `queue`, `redundancy` or `nodes`. Later versions may add
            more.
          examples: [site]
        name:
          type: string
          description: >-
            The hostname, service, queue or stopped member. Absent if the promise covers its whole
            subject.
        state:
          type: string
          description: >-
            `kept`: the condition was observed to hold. `recovering`: it does not hold, but there is
            no warning yet. `broken`: it does not hold, and an error or a warning explains why.
          enum: [kept, unknown, recovering, broken]
        wanted: { type: string, description: 'What must hold, in a sentence.' }
        seen: { type: string, description: 'What was observed, in a sentence.' }
        ageSeconds:
          type: number
          format: double
          minimum: 0
          description: The age of that observation.
        findings:
          type: array
          description: The codes of the errors and warnings that break the promise.
          items: { type: string }
        count:
          type: integer
          description: The number of promises that this entry summarises in a long list.
    Finding:
      type: object
      description: A problem, or a note.
      required: [code, severity, summary, advice, evidence]
      properties:
        code:
          type: string
          description: >-
            The kind of finding. `docs/reference/findings.md` has a section for each. Later versions
            may add more.
          examples: [process-ended]
        severity:
          type: string
          description: '`error`: act now. `warning`: act soon. `note`: for your information.'
          enum: [error, warning, note]
        member:
          type: string
          description: 'The member that has the problem, if it is a single one.'
        members:
          type: array
          description: The members, if the problem is between two of them or affects a group.
          items: { type: string }
        subject:
          type: string
          description: >-
            The service, queue, consumer, topic, recipient, ring or ring instance that the finding
            is about.
        since: { type: string, format: date-time, description: 'When it began, if known.' }
        summary: { type: string, description: 'What is wrong, in a sentence.' }
        advice: { type: string, description: 'What to do, in a sentence.' }
        evidence:
          type: array
          description: The observations behind the finding, each in a sentence.
          items: { type: string }
        reportedBy:
          type: array
          description: The other members that reported it. Absent if only this node did.
          items: { type: string }
        reportedAt:
          type: string
          format: date-time
          description: >-
            When another member reported this text. Absent if the text is this node's own.
        omitted:
          type: integer
          description: >-
            The number of additional findings of this kind that the response omits, if any.
    Examination:
      type: object
      required: [ok, verdict, unchecked, unseen, at, asked, answered, silent, findings, promises]
      properties:
        ok: { type: boolean, description: Whether the verdict is `well`. }
        verdict: { $ref: '#/components/schemas/Verdict' }
        unchecked:
          type: array
          description: 'What is recovering or could not be checked, each in a sentence.'
          items: { type: string }
        unseen:
          type: array
          description: >-
            What the verdict does not cover, each in a sentence.
          items: { type: string }
        promises:
          type: array
          description: >-
            The promises from which the verdict follows. There are up to 50 for each subject, worst
            first, plus one that summarises the rest.
          items: { $ref: '#/components/schemas/HealthPromise' }
        at: { type: string, format: date-time }
        asked:
          type: integer
          minimum: 1
          description: The number of members that were queried, including this node.
        answered: { type: integer, minimum: 1 }
        silent:
          type: array
          description: Members that did not respond.
          items:
            type: object
            required: [member, reason]
            properties:
              member: { type: string }
              reason: { type: string, description: 'The reason, in a sentence.' }
        pairsTested:
          type: integer
          format: int64
          minimum: 0
          description: Pairs of live members that were tested in at least one direction.
        pairs:
          type: integer
          format: int64
          minimum: 0
          description: All pairs of live members.
        findings:
          type: array
          items: { $ref: '#/components/schemas/Finding' }
        links:
          type: array
          description: 'The tested links, with `links=true`.'
          items: { $ref: '#/components/schemas/TestedLink' }
    TestedLink:
      type: object
      description: What one member measured when it tested its link to another.
      required: [from, to, state, smallPings, largePings, segments, connection, bulk]
      properties:
        from: { type: string }
        to: { type: string }
        state:
          type: string
          description: '`ok`, `unknown`, or the code of a finding.'
        roundTripMilliseconds:
          type: number
          format: double
          minimum: 0
          description: The minimum round-trip time over UDP or over TCP, whichever is longer.
        smallPings: { $ref: '#/components/schemas/PacketCount' }
        largePings: { $ref: '#/components/schemas/PacketCount' }
        segments: { $ref: '#/components/schemas/PacketCount' }
        connection:
          type: string
          description: >-
            The result of a ping over TCP in small segments: `answered`, `refused`, `no-route`,
            `timed-out`, `unanswered`, `stranger`, `other-key` or `not-tried`.
        bulk: { type: string, description: The same for a ping of 10 kB. }
    PacketCount:
      type: object
      required: [sent, lost]
      properties:
        sent: { type: integer, minimum: 0 }
        lost: { type: integer, minimum: 0 }
    Self:
      type: object
      required:
        - name
        - version
        - address
        - bind
        - http
        - uptimeSeconds
        - incarnation
        - healthScore
        - protocol
        - delegate
        - ready
        - joined
        - leaving
        - counters
        - queues
      properties:
        name: { type: string }
        version: { type: string, description: The version of pingd. }
        address: { type: string, description: 'The address that the node announces, `ip:port`.' }
        bind:
          type: string
          description: 'The address at which the node accepts packets and streams, `ip:port`.'
        http: { type: string, description: 'The address of this API, `ip:port` or `unix:/path`.' }
        tls: { type: boolean, description: True if this API uses TLS; otherwise absent. }
        uptimeSeconds: { type: number, format: double, minimum: 0 }
        incarnation: { type: integer, format: int64, minimum: 0, maximum: 4294967295 }
        healthScore:
          type: integer
          minimum: 0
          description: Lifeguard's health score; 0 is healthy.
        protocol: { $ref: '#/components/schemas/Versions' }
        delegate: { $ref: '#/components/schemas/Versions' }
        ready: { type: boolean }
        joined: { type: boolean, description: Whether the node has reached another member. }
        leaving: { type: boolean }
        observes:
          type: array
          description: The addresses from `--observe`. Absent if the node is a member.
          items: { type: string }
        permissions:
          type: array
          description: The client's permissions, from its token, certificate or local user.
          items: { type: string, enum: [read, send, operate] }
        counters:
          type: object
          description: |
            Counters by name, which only increase. Names that begin with `http-` belong to the API,
            and those with `proxy-` to the proxy. User events always appear as totals under the name
            `*`, as in `user-events-published-*`. `GET /metrics` shows their names to a client with
            the permission `read`.

            These count what the API's limits have rejected or closed: `http-connections-refused`,
            `http-connections-refused-for-address`, `http-timeouts`, `http-idle-timeouts`,
            `http-write-stalls`, `http-bodies-cut-off`, `http-connections-cut-for-memory`,
            `http-pipelines-held`, `http-faults-REASON`.
          additionalProperties: { type: integer, format: int64, minimum: 0 }
        queues:
          type: object
          description: The current lengths of the queues, by name.
          additionalProperties: { type: integer, format: int64, minimum: 0 }
    JoinRequest:
      type: object
      required: [addresses]
      additionalProperties: false
      properties:
        addresses:
          type: array
          minItems: 1
          maxItems: 100
          items: { $ref: '#/components/schemas/JoinAddress' }
          description: >-
            `[name/]host[:port]`. The default port is the node's own. A single address does not need
            a list.
        key:
          type: string
          contentEncoding: base64
          description: The cluster's key, which is the part of an invitation before the `@`.
          pattern: >-
            ^([A-Za-z0-9+/]{21}[AQgw]==|[A-Za-z0-9+/]{32}|[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)$
        timeout: { $ref: '#/components/schemas/SendTimeout' }
    JoinAddress:
      type: string
      pattern: '^([A-Za-z0-9.-]{1,63}|\[[0-9a-f:]{2,39}\])(:[1-9][0-9]{0,4})?$'
    JoinResult:
      type: object
      required: [joined, failed, results]
      properties:
        joined: { type: integer, minimum: 1 }
        failed: { type: integer, minimum: 0 }
        results:
          type: array
          items: { $ref: '#/components/schemas/AddressResult' }
    AddressResult:
      type: object
      required: [address, status]
      properties:
        address: { type: string, description: The address as it was given. }
        status: { type: string, enum: [joined, failed] }
        error: { type: string, description: The human-readable error. }
    Owner:
      type: object
      required: [key, owner, self, candidates, version, member]
      properties:
        key: { type: string }
        owner: { type: string, description: The member's name. }
        self: { type: boolean, description: Whether the owner is the responding node. }
        candidates:
          type: integer
          minimum: 1
          description: >-
            The number of members that could own the key: those that are alive or suspect and have
            the tags. With `service`, it counts the healthy instances among them.
        version:
          type: integer
          format: int64
          minimum: 0
          description: The version of the member list that was used.
        member: { $ref: '#/components/schemas/Member' }
        owners:
          type: array
          description: With `count`, the owner followed by the members that would succeed it.
          items: { $ref: '#/components/schemas/Member' }
    KeyRequest:
      type: object
      required: [action]
      additionalProperties: false
      properties:
        action: { type: string, enum: [install, use] }
        key:
          type: string
          contentEncoding: base64
          description: 'With `install`: 16, 24 or 32 bytes.'
          pattern: >-
            ^([A-Za-z0-9+/]{21}[AQgw]==|[A-Za-z0-9+/]{32}|[A-Za-z0-9+/]{42}[AEIMQUYcgkosw048]=)$
        id: { type: string, description: 'With `use`: the key''s id.' }
    Keys:
      type: object
      required: [keys, saved]
      properties:
        keys: { $ref: '#/components/schemas/Keyring' }
        saved: { type: boolean, description: Whether changes survive a restart. }
        file:
          type: string
          description: >-
            The file on the node's host that stores its keys, which `pingctl invite` reads. Absent
            if they are not stored in a file.
    Keyring:
      type: array
      description: The keys, with the primary first.
      items:
        type: object
        required: [id, primary, bits]
        properties:
          id: { type: string, pattern: '^[0-9a-f]{16}$' }
          primary: { type: boolean, description: Whether this key encrypts. }
          bits: { type: integer, enum: [128, 192, 256] }
    ClusterKeys:
      type: object
      required: [complete, members, dead, left]
      properties:
        id:
          type: string
          pattern: '^[0-9a-f]{16}$'
          description: The key that was installed, used or removed.
        complete: { type: boolean, description: Whether every member has made the change. }
        members:
          type: array
          description: The members that are alive or suspect, sorted by name.
          items:
            type: object
            required: [name, status]
            properties:
              name: { type: string }
              status:
                type: string
                description: >-
                  `done`: the member made the change. `failed`: it did not, and `reason` explains
                  why. `silent`: it did not respond in time, and may have made the change. `unable`:
                  its keys cannot be changed from here. Later versions may add more.
              keys: { $ref: '#/components/schemas/Keyring' }
              saved:
                type: boolean
                description: >-
                  Whether the member keeps its keys after a restart. Serf agents do not report this.
              reason:
                type: string
                description: 'The reason for a failure, or a remark, in a sentence.'
        dead:
          type: array
          description: Dead members. If they return, they still have their old keys.
          items: { type: string }
        left:
          type: array
          description: >-
            Members that have left, which includes stopped ones. They also return with their old
            keys.
          items: { type: string }
        undone:
          type: array
          description: >-
            What a change from this node does not affect, such as Consul's WAN pool, in one sentence
            each. `GET` returns it too, so a client can check beforehand.
          items: { type: string }
    Tags:
      type: object
      description: Any JSON object without the key `pingd`, at most 16 levels deep.
      propertyNames: { not: { const: pingd } }
    Meta:
      type: object
      required: [meta, bytes, reserved, left, limit]
      properties:
        meta: { type: object, description: 'The tags, without `pingd`.' }
        bytes: { type: integer, minimum: 0, description: The size of all metadata. }
        reserved:
          type: integer
          minimum: 0
          description: How many of these bytes the tag `pingd` uses.
        left:
          type: integer
          minimum: 0
          description: >-
            How many bytes you can still add. The tag that announces services yields its space to
            your tags.
        limit: { type: integer, const: 512 }
        told:
          type: boolean
          description: After a change, whether the cluster was notified within `timeout`.
    Health:
      type: object
      required: [status]
      properties:
        status: { type: string, enum: [ok, unavailable] }
        reason:
          type: string
          description: The human-readable reason why the node is not healthy.
    Problem:
      type: object
      description: RFC 9457.
      required: [type, title, status, detail, code, retryable]
      properties:
        type: { type: string, const: about:blank }
        title: { type: string, description: The standard phrase for the status. }
        status: { type: integer, minimum: 400, maximum: 599 }
        detail:
          type: string
          description: A human-readable explanation of what is wrong with this request.
        code:
          type: string
          description: The machine-readable error code. Codes never change.
          enum:
            - already-answered
            - answer-too-large
            - application-failed
            - bad-request
            - bad-upstream-answer
            - batch-too-large
            - body-too-large
            - broken-answer
            - busy
            - call-lost
            - call-over
            - consumer-topics-differ
            - copy-missing
            - deadline
            - delivery-failed
            - expectation-failed
            - foreign-origin
            - has-members
            - head-too-large
            - holder-outdated
            - holder-unavailable
            - hostname-not-allowed
            - idempotency-key-in-flight
            - idempotency-key-interrupted
            - idempotency-key-reused
            - instance-of-settings
            - instances-not-known
            - instances-not-stored
            - invalid-request
            - job-not-found
            - job-not-known
            - join-failed
            - journal-unavailable
            - journal-unresponsive
            - keyring-full
            - keyring-not-saved
            - keys-changed
            - lease-expired
            - lease-over
            - leaving
            - loop-detected
            - member-alive
            - member-not-alive
            - members-cut-off
            - members-not-known
            - metadata-too-large
            - method-not-allowed
            - misdirected-request
            - no-healthy-instance
            - no-holder
            - no-journal
            - no-lane
            - no-live-member
            - no-round-trip
            - no-upstream
            - node-stopped
            - node-unresponsive
            - not-found
            - not-implemented
            - not-ordered
            - not-permitted
            - only-observing
            - outbox-full
            - overloaded
            - payload-too-large
            - primary-key
            - proxy-not-allowed
            - queue-full
            - registration-not-allowed
            - request-timeout
            - server-busy
            - service-not-http
            - shutting-down
            - timeout
            - tls-required
            - too-few-holders
            - too-many-consumers
            - too-many-instances
            - unauthorized
            - unknown-call
            - unknown-consumer
            - unknown-host
            - unknown-instance
            - unknown-key
            - unknown-member
            - unknown-message
            - unknown-method
            - unknown-service
            - unreachable
            - unsupported-content-coding
            - unsupported-media-type
            - upstream-overloaded
            - upstream-timeout
            - upstream-unreachable
            - uri-too-long
            - version-not-supported
        retryable:
          type: boolean
          description: >-
            True if it is safe to retry the same request later, because nothing was done or the
            method is idempotent.
        field: { type: string, description: The field or parameter that is invalid. }
        line: { type: integer, minimum: 1, description: The line of a batch that was rejected. }
        limit:
          type: integer
          format: int64
          minimum: 0
          description: The limit that was exceeded, in bytes.
        bytes:
          type: integer
          format: int64
          minimum: 0
          description: The size that exceeded the limit.
        left:
          type: integer
          minimum: 0
          description: How many bytes of the limit the current metadata leaves free.
        members:
          type: array
          items: { type: string }
          description: The names that were rejected.
        id: { $ref: '#/components/schemas/MessageID' }
        results:
          type: array
          items: { $ref: '#/components/schemas/RecipientResult' }
        messages:
          type: integer
          minimum: 0
          description: >-
            The number of messages in a batch. With `idempotency-key-reused`, the number of messages
            or jobs that were sent with the key.
        addresses:
          type: array
          items: { $ref: '#/components/schemas/AddressResult' }
          description: 'With `join-failed`: the result for each address.'
