# SPDX-License-Identifier: Apache-2.0
openapi: 3.1.0
info:
  title: pingd
  version: 0.10.0-dev
  summary: An HTTP API to a gossip cluster, served by one of its members.
  description: |
    `pingd` is a full member of a cluster that uses HashiCorp's memberlist protocol. This API shows
    the cluster as that member sees it, and sends messages through it.

    **Requests**

    - Bodies are JSON in UTF-8 (RFC 8259). They are read as JSON if the content type is JSON, if it
      is missing, and if it is the one that `curl -d` sends by default. Form data and UTF-16 are
      refused.
    - In JSON, strings must be Unicode, keys unique, and nesting at most 64 deep. Numbers are exact
      up to 2^64-1. A byte-order mark before the text is ignored.
    - Unknown fields of a body and unknown parameters are errors.
    - `null` for an optional field counts as absent. The exceptions are
      `json` as the only payload, the only recipient, a queue's settings, and the values of tags and attributes.
    - Durations are numbers with units, the largest unit first: `500ms`, `1.5s`, `1h30m`, `2d`. They
      are whole milliseconds.
    - `HEAD` works wherever `GET` does. An unsupported method gets 405 with `Allow`.

    **Responses**

    - Every error is `application/problem+json` (RFC 9457). Programs should compare `code`.
    - `X-Request-Id` is the request's header, or a new id if the request has none.
    - Every response has `Cache-Control: no-store`, except the two pages `/` and `/openapi.yaml`.

    **Observers**

    `pingd --observe` is no member. It serves the operations that read members, events, history,
    status and metrics, and `forget` for its own list. All others get 409 `only-observing`. Its
    gossip address and the `self` of `GET /members` are empty.

    **Disconnects**

    A client that disconnects ends its request: a long poll, an event stream, a call or a proxied
    request. A client that closes only its sending side (`nc -N`) counts as disconnected there, as
    with nginx and Go's net/http. It still gets a response that comes within 2 s.

    **Access**

    - `Host` must be `localhost`, an IP address, the machine's name, or a name from `--http-host`.
      Other requests get 421.
    - Requests with a foreign `Origin`, and those that a browser marks as another site's
      (`Sec-Fetch-Site`), get 403. `--http-origin` allows pages of another origin; responses to them
      have CORS headers. A link on another site may lead only to the dashboard.
    - Every path needs the permission `read`, `send` or `operate`. Without it, a request gets 403
      `not-permitted`. `--http-allow` limits all clients. A line in `--http-token-file`, or the name
      in a client certificate, limits one of them.
    - Without tokens and client certificates, the kernel tells which user has connected. Root and
      the node's own user have all permissions, and others those of `--http-user`. Every user may
      make the `GET` requests that show no payload: all except `/messages`, `/messages/dead`,
      `/send/{id}`, `/doctor`, a single instance, and the jobs of a queue. A request that a node
      has proxied comes from no user.
    - If a reload takes away what an open request needs, a long poll gets the 401, 403 or 421 of a
      new request. The connection of any other request closes.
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
    description: Jobs that any worker may do.
  - name: node
    description: The node itself.

paths:
  /:
    get:
      operationId: getDashboard
      summary: The dashboard
      description: |
        One page with its style and script. It uses this API like any other client, and shows the
        cluster live. The page itself contains no data of the node.

        If the node requires a token, a browser (a client with `text/html` in `Accept`) gets the
        page as the body of the 401. The page asks for the token and keeps it for the tab. It sends
        the token in `Authorization`, never in an address.
      tags: [node]
      parameters:
        - name: If-None-Match
          in: header
          description: 304 if the page still has one of these tags.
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
            `unauthorized`: the node requires a token. A browser gets the page that asks for it.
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
        The members are sorted by name, bytewise. `counts` covers the whole cluster, whatever the
        filter.

        `version` grows with every visible change, is higher after a restart, and is also the strong
        `ETag`. With `after` and `wait`, the response comes as soon as the version is above `after`.
        When the wait ends, it has the present list.

        A dead member stays in the list for 72 h (`--keep-dead`), and one that left for 24 h
        (`--keep-left`), unless it comes back, or a site, a service or a group misses it.
        The list has at most 10,000 of them, the latest.

        `complete` is false while the node has not found its cluster. Do not take the list for the
        whole cluster then. Operations that need all members respond with 503 `members-not-known`.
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
            Only members whose name matches. `*` stands for any characters, `?` for one. If
            repeated, one of the patterns must match.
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
            Only members with a healthy instance of this service. An unknown service gets 404,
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
          description: How long to wait for that, at most `5m`. Needs `after`.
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
        The member may be dead or have left, as long as `/members` lists it. `history` has its
        newest 10 entries of `/history`, the newest first.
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
        For Prometheus's `http_sd_config`. Each member is a group with its address and these labels:

        - `__meta_pingd_name`, `__meta_pingd_state`
        - `__meta_pingd_address`, the gossip address
        - `__meta_pingd_tag_…` for each tag that is not nested. Characters that a label cannot have
          become `_`.

        Dead members are included as long as they are listed, so that Prometheus reports them as
        down, unless another member has taken their address. Members that left are included only if
        `state` names that state.

        A node that has not found its cluster responds with 503, so Prometheus keeps its targets.
      tags: [cluster]
      parameters:
        - name: port
          in: query
          description: >-
            The port to scrape. By default, the targets are the members' own HTTP APIs, which have
            `/metrics`; members without a known API address are left out.
          schema: { type: integer, minimum: 1, maximum: 65535 }
          example: 9100
        - name: service
          in: query
          description: >-
            Only the instances of this service, of any health, with the labels
            `__meta_pingd_service` and `__meta_pingd_health`, and if they have an id or tags,
            `__meta_pingd_instance` and `__meta_pingd_instance_tags` (`,v2,canary,`). With `port`, a
            member is one target. Without `port`, the targets are their
            addresses; instances that only their member reaches are left out.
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
        Asks every pingd node. It changes nothing, and needs the permission `operate`, as
        forgetting does.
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
          description: What waits for the member.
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
      summary: Removes a dead member from the lists
      description: |
        Removes a member that died or left from the lists of this node and of every other pingd
        node. They also stop looking for it, and cancel the durable messages that wait for it,
        except those that follow their key. If the member comes back, it is a member as before.

        In a Serf cluster (`--serf`), Serf's agents forget it too, as after
        `serf force-leave -prune`. The node first asks three other members: it gives 409 if they
        take the member for alive, and 503 if none answers. Other memberlist programs forget dead
        members by themselves.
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
          description: '`unknown-member`: none of the nodes that answered lists that name.'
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
      summary: What happened to members, and what was changed at them
      description: |
        Which members joined, were suspected, died, left or came back, as this node saw it.
        `evidence` has what led to each change: attempts to reach the member, and reports of other
        members. The node keeps the newest 10,000 entries, at most 16 MiB. With `--data-dir` they
        survive a restart.

        The entries are in the order in which they happened. With `after` or `since`, the response
        has the first entries from there, otherwise the newest. It has at most 8 MiB. To read on,
        set `after` to the number of the last entry.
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
            Only entries since then: a duration before now, or a time in RFC 3339 format that is not
            in the future.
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
          description: >-
            Also lists when errors and warnings of `GET /status` began and ended, as `finding-begin`
            and `finding-end` with the code in `cause`. Otherwise these are listed only if `types`
            names them. A finding that is not about one member has this node's name as `member`.
            `address` is empty if the list of members lacks that name.
          schema: { type: boolean }
        - name: changes
          in: query
          description: >-
            Also lists what was changed at the node: the types from `deploy` on. Otherwise these are
            listed only if `types` names them.
          schema: { type: boolean }
        - name: scope
          in: query
          description: >-
            Adds the changes at up to 128 other members, and sorts by time. Not with `after`.
          schema: { type: string, enum: [cluster] }
        - name: after
          in: query
          description: Only entries with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795341603120001
        - name: limit
          in: query
          description: The most entries in the response.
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
                      node2 is dead: port 7947 refuses connections; the program has ended, or a
                      firewall rejects them.
                    evidence:
                      - at: '2026-11-22T11:30:03.400Z'
                        kind: ping
                        result: no-answer
                        text: A ping over UDP got no answer.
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
        Without `to`, the message goes to every other member that is alive or suspect. If some
        recipients fail, the status is still 200, and the response counts both. If there is no other
        member, it is 200 with an empty list.

        **`wait`** sets how far each copy must come before the response. `delivered`, the default,
        means that the recipient has stored the message. `sent` means that its operating system has
        received every byte. Only this node and members with lanes can confirm a delivery
        (`confirmable`); for other members, `sent` is final. So it is for a message above 1 MiB,
        which no lane carries; an explicit `delivered` refuses that for a member with lanes. If
        copies are still in progress at the timeout, the status is 202, and `pending` counts them.
        `GET /send/{id}` and `receipt` events report later changes.

        **`Idempotency-Key`** makes retries safe. If the same request comes again, it gets the first
        response with `Idempotency-Replayed: true`, and nothing is sent twice.

        **`durable`** stores the message on this node's disk before the response (202). The node
        then delivers it to each recipient, also to members that are away now, and after a restart.
        A pingd node takes it once, however often it is sent; one without a data directory confirms
        it only when it is read. This needs `--data-dir`.

        **Other bodies.** With `application/octet-stream`, the body is the payload, and query
        parameters set the rest; they are errors with a JSON body. Without any parameter, bytes that
        are a valid JSON request whose `to` finds a member get 400, because they would go to every
        member. To send such bytes to all, add `reliable=true`.
        `application/x-www-form-urlencoded`, which `curl -d` sends by default, is read as JSON.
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
          description: As `topic` in a JSON body. Only with `application/octet-stream`.
          schema: { $ref: '#/components/schemas/Topic' }
        - name: reliable
          in: query
          description: >-
            `true`, the normal case, sends over a stream or lane, `false` in one packet. Only with
            `application/octet-stream`.
          schema: { type: boolean }
        - name: timeout
          in: query
          description: The longest time until the response. Only with `application/octet-stream`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
        - name: wait
          in: query
          description: >-
            How far each copy must come before the response. Only with `application/octet-stream`.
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
          description: As `follow` in a JSON body. Only with `application/octet-stream`.
          schema: { type: boolean }
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        description: >-
          At most 1 MiB, or the value of `--http-max-body`. JSON with a duplicate key in any object
          is refused.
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
          description: >-
            `member-not-alive`: a named recipient is dead or has left. Nothing was sent. For some
            seconds after a crash or a stop the message waits instead, in case the member restarts.
            `idempotency-key-in-flight`: the request with this key is still in progress.
            `idempotency-key-interrupted`: the node stopped during the request with this key, which
            is not durable, and may have been carried out; or its stored response is damaged.
            `no-journal`: durable messages need `--data-dir`.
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
            if it needs one for its topic or its confirmation.
            `body-too-large`: the body is too large. `limit` is the number of bytes that fit.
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
            `delivery-failed`: every copy has failed. `results` has the reason for each. With
            `retryable`, none can have arrived.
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
            `outbox-full`: too many durable messages wait for the member in `members`, or the disk
            is full.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /send/batch:
    post:
      operationId: sendBatch
      summary: Send many messages in one request
      description: |
        Each line of the body is a JSON body of `POST /send`. Empty lines, CRLF and a byte-order
        mark are allowed. Each recipient gets its reliable messages in the order of their lines.

        **All lines are checked before any is sent.** If one is refused, nothing is sent, and `line`
        in the problem has its number. `wait`, `timeout` and `durable` hold for all lines, so a line
        may not set another value.

        **The response** counts copies, one for each recipient of each line. `results` has only
        those that did not come as far as asked. A slow recipient delays the response; copies that
        have not left when the `timeout` ends fail with `timed-out`, or with `connection-refused`
        if the member's port refuses.

        **`durable`** stores all lines in one commit. If a recipient's share of the outbox is full,
        the request waits for room until its `timeout`. **`Idempotency-Key`** works as in
        `POST /send`.
      tags: [messages]
      parameters:
        - name: wait
          in: query
          description: >-
            How far each copy must come before the response. The default is `delivered`, except
            that a durable batch is answered once it is stored.
          schema: { type: string, enum: [sent, delivered] }
        - name: timeout
          in: query
          description: The longest time until the response.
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
          description: The value of `follow` for the lines that do not have it.
          schema: { type: boolean }
        - name: topic
          in: query
          description: The topic of the lines that have none.
          schema: { $ref: '#/components/schemas/Topic' }
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        description: >-
          Lines of JSON, with the type `application/x-ndjson`. Generated clients do not know that
          type, so `application/octet-stream` means the same. At most 1 MiB, or the value of
          `--http-max-body`, and 100,000 copies. A body without lines is a batch of no messages.
        content:
          application/octet-stream:
            schema: { type: string, format: binary }
            example: |
              {"to":"node2","text":"first"}
              {"to":"node2","json":{"page":17}}
      responses:
        '200':
          description: Every copy came as far as asked or failed, and not all failed.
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
            `batch-too-large`: the batch makes too many copies, or needs too many lookups of owners
            and nearest members. `payload-too-large` or `body-too-large`, as in `POST /send`.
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
            `delivery-failed`: every copy has failed. `results` has the reason for each. With
            `retryable`, none can have arrived.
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
            `outbox-full`: the outbox had no room for the member in `members` within the
            `timeout`. If that list is empty, the disk is full, and nothing has waited.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /send/{id}:
    get:
      operationId: getReceipt
      summary: The status of a message
      description: >-
        The present status of each copy. The node knows its newest 10,000 messages, and durable ones
        also after a restart. A status never goes back.
      tags: [messages]
      parameters:
        - name: id
          in: path
          required: true
          description: >-
            The `id` from the response to `POST /send`; for a durable batch its `id`, a dot, and the
            number of a line.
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
        The inbox holds the newest messages: by default 10,000, at most 64 MiB (`--inbox-messages`,
        `--inbox-bytes`). `/self` counts deleted ones as `inbox-messages-forgotten`. Pings and pongs
        of the demo have their own space, 10,000 or 4 MiB at most, so they do not displace other
        messages.

        With `--data-dir` it also keeps, up to 1 GiB, every message that a consumer has not
        acknowledged, and every message that no reader has fetched, except UDP packets. A message is
        fetched when it is in a response of this request or of `GET /events`, unless that has
        `peek`.

        **Reading on.** Numbers grow by one with each message, whatever the filter, and are never
        used again. To continue, set `after` to `next` minus one. With `wait`, the response comes
        with the next message, or with an empty list when the wait ends. A response ends early with
        the message that brings its payloads to 1 MiB.

        **`gap`** is true if requested messages are no longer there, because they were deleted or
        the node has restarted. If `after` is a number that this node has not used yet, the response
        comes at once, with `gap`, an empty list and the correct `next`.

        **Restarts.** Without `--data-dir`, numbers start again from the time of day in
        microseconds, so they are higher than before unless the clock was set back. With
        `--data-dir`, the inbox is on disk and the numbers continue.

        **Repetitions.** A message arrives as often as it was sent. Only a broadcast that comes by
        gossip, not over a lane, is sent several times, and the node removes repetitions that it
        recognises. These have the same bytes and address, come within 10 s, and are in a packet
        that only gossip makes. If another memberlist program gossips a single broadcast, it looks
        like a message, and all repetitions appear. If the same bytes are gossiped twice within
        10 s, the node shows them once.

        **Consumers** need `--data-dir`. With `consumer`, the response is a `Lease` of the messages
        that this name has not had. The client also needs the permission `send`. Acknowledge
        messages with `POST /messages/ack` before the lease ends; otherwise they are handed out
        again, and after 5 times (`--delivery-attempts`) they become dead letters. Every consumer
        gets every message, and clients that use the same name share them. `lost` and `dead` count
        messages that will not come any more. They are reported once, and at once, whatever the
        `wait`.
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
            Where a new consumer begins. By default, with the oldest message. Only with `consumer`.
          schema: { type: string, enum: [oldest, next] }
        - name: after
          in: query
          description: >-
            Only messages with a higher number. 0, like no value, returns all messages in the inbox.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
          example: 1795384800000000
        - name: limit
          in: query
          description: The most messages in the response.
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
            `false` leaves out the messages of the ping/pong demo: those whose `key` is `ping` or
            `pong`. A consumer that leaves them out does not get the skipped ones later either.
          schema: { type: boolean, default: true }
          example: false
        - name: topic
          in: query
          description: >-
            Only messages with one of these topics. Repeatable. A consumer keeps the topics of its
            first request; later requests name the same, or none.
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
          description: '`overloaded`: too many requests of consumers are waiting.'
          headers:
            Retry-After: { $ref: '#/components/headers/RetryAfter' }
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        default: { $ref: '#/components/responses/Problem' }

  /messages/ack:
    post:
      operationId: acknowledgeMessages
      summary: Acknowledge messages of a consumer
      description: >-
        Acknowledged messages are not handed out again, even if their lease has ended. `unknown`
        lists those that the consumer did not have: already acknowledged, dead letters, deleted from
        the inbox, or never leased to it.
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
        The oldest come first. They stay until they are retried or discarded. To continue, set `after`
        to the last `number`. A response ends early with the message that brings its payloads to 1 MiB.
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
          description: The most dead letters in the response.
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
      summary: Give a consumer its dead letters back
      description: >-
        The consumer gets the messages again, under their numbers and with all attempts. A letter
        stays if the inbox has no room, or if the consumer is deleted or has other topics now.
        A request works for 10 s at most; repeat it with the `through` of its response while `done`
        and `left` are above 0.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          required: true
          description: The consumer whose dead letters are meant.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
        - name: after
          in: query
          description: Only dead letters with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: through
          in: query
          description: Only dead letters up to this number; without it, up to the newest.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: dryRun
          in: query
          description: Only count the letters, in `left`.
          schema: { type: boolean }
      responses:
        '200':
          description: What was done.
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
        The letters cannot be brought back.
        A request works for 10 s at most; repeat it with the `through` of its response while `done`
        and `left` are above 0.
      tags: [messages]
      parameters:
        - name: consumer
          in: query
          required: true
          description: The consumer whose dead letters are meant.
          schema: { $ref: '#/components/schemas/ConsumerName' }
          example: mailer
        - name: after
          in: query
          description: Only dead letters with a higher number.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: through
          in: query
          description: Only dead letters up to this number; without it, up to the newest.
          schema: { $ref: '#/components/schemas/SequenceNumber' }
        - name: dryRun
          in: query
          description: Only count the letters, in `left`.
          schema: { type: boolean }
      responses:
        '200':
          description: What was done.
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
      summary: Durable messages that wait at this node, by recipient
      tags: [messages]
      parameters:
        - name: to
          in: query
          description: Only the messages for this member.
          schema: { type: string }
          example: node2
      responses:
        '200':
          description: What waits, and why.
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
      summary: Cancel the durable messages that wait for a member
      description: >-
        Their copies fail with `given-up`. If the member is alive, those that are on their way may
        still arrive.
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
          description: '`unknown-member`: no member has this name, and no message waits for it.'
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
      description: It changes nothing, and needs the permission `operate`, as the deletion does.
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
          description: The messages that would be given up, kept and repeated.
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
        The inbox no longer keeps messages for it. Durable messages that no reader has fetched go on
        waiting, unless the inbox is more than four fifths full and no other consumer wants them.
        Its dead letters stay. A later consumer of this name begins with the oldest stored message,
        but a worker that still runs goes on where it was.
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
        The node asks every member that holds queues. `notKnown` names those that may have more
        jobs, and are away or did not answer. A node that has never reached a member names the
        silent addresses of its join list.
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
      description: >-
        A queue without jobs and workers has zeros.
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
        The jobs come in the order in which they are due. A page may have fewer than `limit`; go on
        while it has `after`. Payloads and attributes need the permission `send` too.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: state
          in: query
          description: Which jobs.
          schema: { type: string, enum: [waiting, running, delayed, damaged], default: waiting }
        - name: after
          in: query
          description: The `after` of the last page.
          schema: { type: string }
        - name: limit
          in: query
          description: The most jobs in the response.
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
      summary: Add jobs that any worker may do
      description: |
        The response comes when both holders of the queue have the jobs on disk. Each job runs at
        least once. A queue needs no setting, and this node needs no disk.

        **The body** is one job in JSON, lines of such jobs (`application/x-ndjson`), or the payload
        itself (`application/octet-stream`). The parameters hold for the jobs without such a field,
        and the queue's settings for the rest. `/queues/{name}/batch` takes several jobs as one JSON value.
        A request has at most 10,000 jobs with 4 MiB of payloads, within `--http-max-body`.

        **All lines are stored, or none.** If one is refused, `line` in the problem has its number.

        **`Idempotency-Key`** makes a retry safe at any node. Here the key counts for one queue,
        until 24 h after its jobs are done. A repetition gets the same ids, and
        `Idempotency-Replayed: true`.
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
        It does what `POST /queues/{name}/jobs` does with lines, with the same parameters and limits.

        **All jobs are stored, or none.** If one is refused, `field` in the problem begins with its
        position, counted from 0: `jobs[2].ttl`.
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
        A finished job is `done` for a minute, or with an idempotency key for a day. The payload and
        attributes need the permission `send` too. If no member has the job and one cannot be asked,
        the response is 503 `job-not-known`.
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
      summary: Wait for jobs, and take them for a time
      description: >-
        Jobs go out in the order in which they became due, to the worker that has waited longest. A
        lease that ends without an acknowledgement is a failed attempt. A response ends early with
        the job that brings its payloads to 2 MiB.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: limit
          in: query
          description: The most jobs in the response.
          schema: { type: integer, minimum: 1, maximum: 1000, default: 1 }
        - name: wait
          in: query
          description: How long to wait for a job, up to `5m`. The default is `30s`.
          schema: { $ref: '#/components/schemas/Duration' }
        - $ref: '#/components/parameters/JobLease'
        - $ref: '#/components/parameters/JobWorker'
      responses:
        '200':
          description: The jobs; empty if the wait has ended.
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
      summary: Finish jobs
      description: >-
        A job is finished also if its lease has ended; `expired` then lists the token.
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
      summary: Keep jobs for longer
      description: >-
        Each lease lasts for `lease` from now on. Nothing changes for the tokens in `expired`.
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
      summary: End attempts as failed
      description: >-
        Each job pauses, or becomes a dead letter after its last attempt. Nothing changes for the
        tokens in `expired`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: delay
          in: query
          description: The pause, in place of the one that the job's `backoff` gives.
          schema: { $ref: '#/components/schemas/JobDelay' }
        - name: begun
          in: query
          description: With false, the jobs wait again at once, and no attempt is counted. Not with `delay`, `error` or `retry`.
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
      summary: 'Dead letters: jobs that are out of attempts or time'
      description: >-
        They stay until they are retried or discarded, and count towards the queue's limit. To
        continue, set `after` to the last `id`.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
        - name: after
          in: query
          description: Only dead letters with a higher id.
          schema: { $ref: '#/components/schemas/JobId' }
        - name: limit
          in: query
          description: The most dead letters in the response.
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
      summary: Run dead letters again
      description: >-
        The jobs get all their attempts and their `ttl` again. It needs the permission `operate`.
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
          description: What was done.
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
      description: >-
        The jobs cannot be brought back. It needs the permission `operate`.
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
          description: What was done.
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
        The worker of a running job learns that when it extends its lease. It needs the permission
        `operate`.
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
          description: What was done.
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
      description: >-
        This also ends the pause after a failure. It needs the permission `operate`.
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
          description: What was done.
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
      summary: End the leases of running jobs
      description: >-
        That is a failed attempt without a back-off; a worker that lives goes on with its job. It
        needs the permission `operate`.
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
          description: What was done.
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
      description: >-
        Dead letters, damaged jobs and settings stay, and so do jobs that are added after the `cutoff`. A holder that is away
        deletes its copies on its return. It needs the permission `operate`, which a token for a queue
        does not give.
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
          description: What was done.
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
        A queue needs none.
      tags: [queues]
      parameters:
        - $ref: '#/components/parameters/QueueName'
      responses:
        '200':
          description: The settings that are made.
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
      summary: Change settings of a queue, or pause it
      description: >-
        Null removes a setting. The defaults for jobs hold for those that are added from now on. It needs
        the permission `operate`.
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
        This also ends a pause. The jobs stay. It needs the permission `operate`.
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
        The node holds no queue until `POST /jobs/resume` or a restart. It responds when nothing
        more can be handed over, or after `timeout`. It needs the permission `operate`.
      tags: [queues]
      parameters:
        - name: timeout
          in: query
          description: The longest time until the response. The default is `30s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
      responses:
        '200':
          description: What is left on this node.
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
      description: >-
        It needs the permission `operate`.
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
        A SQLite database with everything in the data directory (`--data-dir`) at one moment. To
        restore it, save it as `journal.sqlite` in an empty data directory and start a node there.
        This needs the permission `operate`, because the backup contains every message.

        A node makes one backup at a time, and needs as much free disk space as its data takes,
        plus 8 to 64 MiB.
        `Content-Length` tells whether the copy is complete. The backup is cancelled after an hour,
        or if too much is written meanwhile.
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
        A stream of `text/event-stream` (HTML Living Standard) that does not end. `event:` is the
        type, `data:` is JSON, and `id:` is a number that grows by one with each event, whatever the
        filter. The type names the charset, UTF-8. The JSON escapes every character that a reader
        may take for the end of a line, also U+0085, U+2028 and U+2029.

        - `member-join`, `member-update`, `member-suspect`, `member-alive`, `member-dead`,
          `member-leave`: a `MemberEvent`, in the order in which this node saw them
        - `receipt`: the new status of a copy of a message that this node has sent,
          after the response. It has the message's `id`, and the `result` as in `GET /send/{id}`
        - `ping`, `pong`: a `Message` of the ping/pong demo. `message`: any other. A payload above
          16 KiB is left out; read it from the inbox at `seq`
        - `user-event`: a `UserEvent`, which a program has sent to all members
          (`POST /events/{name}`)
        - `service-update`: a `ServiceEvent`, when an instance appears, changes or is removed
        - `gap`: a `Gap`, events that this client has asked for, and cannot get any more. The
          stream continues at its `id`, with the events that are left

        A `gap` has a reason:

        - `forgotten`: newer events have replaced them. The node keeps 10,000, at most 16 MiB, each
          of messages, pings and pongs, receipts, user events, and news of members and services.
          With `undelivered`, user events may have been lost before they reached this node, as
          when a member has died. Such a gap has a number of its own, and goes to the clients that
          read `user-event`
        - `restarted`: the node has restarted since. You have missed no event if your last stream
          ended with the comment `end of run N`, and this one begins with `follows run N`
        - `unknown-number`: this node has never used that number, so it does not know whether events
          are missing
        - `too-slow`: the client reads too slowly, and the stream ends. Connect again with the `id`

        **Resuming.** Save the last `id`, and send it as `Last-Event-ID` or `after`: you then miss
        no event and get none twice. Without either, the stream begins with the next event. It
        starts with a block of `retry:` and, unless a gap follows, `id:`. Every 15 s, a comment and
        an `id:` show how far the stream has come, filtered events included.

        After a restart, numbers behave as those of `/messages`, but are not the same numbers. The
        node disconnects a client that reads nothing for 30 s. A client that closes its sending side
        counts as disconnected.

        A local user without the permission `read` must limit `types` to members and services.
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
            Only the user events of this name, and the other events that `types` lists. A last `*`
            makes it a prefix. Repeatable.
          schema: { type: array, items: { type: string, minLength: 1 } }
          style: form
          explode: true
        - name: Last-Event-ID
          in: header
          description: >-
            The number of the last event that you have seen; empty if none. Browsers send this
            header by themselves.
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
        Counts the open streams of `/events/{name}`, and those of `/events` that ask for user events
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
      summary: Subscribe to the events of a name or prefix (server-sent events)
      description: |
        A stream of `text/event-stream` that does not end. Each user event comes without a type, so
        `onmessage` of an `EventSource` gets it; its `data:` is a `UserEvent`. The only other type is
        `gap`, with a `Gap`: you may have missed events, so rebuild your state.

        A stream without `Last-Event-ID` begins with the gap `new`. With an id of this node it goes
        on after that event. With any other id it begins with the gap `unknown-number`, and only new
        events follow. The other reasons, the charset and the limits are those of `GET /events`.
      tags: [messages]
      parameters:
        - name: name
          in: path
          required: true
          description: The name of the events, or the beginning of their names and a last `*`.
          schema:
            type: string
            minLength: 1
            maxLength: 255
            pattern: '^(?!_serf_)[^*\x00-\x1F\x7F]*\*?$'
          example: deploy
        - name: Last-Event-ID
          in: header
          description: The `id:` of the last event that you have seen. Libraries send it by themselves.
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
      summary: Send an event to all members
      description: |
        An event has a name and a payload. The body is the payload, whatever its type. Every member
        gets the event once, this node included, and passes it to the subscribers of its name. It is
        also a `user-event` of `/events`.

        In a Serf cluster (`pingd --serf`), this is a Serf event, so Serf's agents get it too. Name
        and payload then have about 480 bytes together. In other clusters, it goes to all pingd
        nodes with lanes, and the payload may have 16 KiB. A member that is away gets it when it
        comes back, or else its clients get a `gap` (docs/operate/failures.md).

        In a Serf cluster, the response waits up to 8 s while gossip is behind.
      tags: [messages]
      parameters:
        - { $ref: '#/components/parameters/EventName' }
        - name: coalesce
          in: query
          description: >-
            Whether only the newest event with this name matters. The handlers of Serf's agents then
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
      summary: Ask all members and collect their answers
      description: |
        A query has a name and a payload. The body is the payload, whatever its type. Programs
        beside the members answer it (`/queries/next`), this node's included. In a Serf cluster, the
        handlers of Serf's agents answer too. The query ends when all have answered, or after
        `timeout`. `silent` names the members that did not answer.

        With `Accept: application/x-ndjson`, each answer is a line of its own, as soon as it
        arrives. The last line is `{"silent":[…]}`. If it is missing, the stream was interrupted.
        Charset and escapes are those of `GET /events`.

        In a Serf cluster, payload and filters have about 900 bytes together, and an answer about
        980. In other clusters, the pingd nodes with lanes are asked. An answer may have 1 MiB, and
        all answers together 16 MiB. The name `next` is not possible.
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
          description: Ask this member. Repeatable. By default, all members are asked.
          schema: { type: array, items: { type: string, minLength: 1 } }
          style: form
          explode: true
          example: [node2]
        - name: meta
          in: query
          description: >-
            Ask only members with this tag: `meta=role=db`, or `meta.role=db`. If repeated, a member
            must have all of them.
          schema: { type: array, items: { type: string, pattern: '^[^=]+=' } }
          style: form
          explode: true
          example: [role=db]
        - $ref: '#/components/parameters/ChosenService'
        - name: timeout
          in: query
          description: >-
            How long to wait for answers, from `1ms` to `60s`. The default is `10s`. In a Serf
            cluster it depends on the size, like Serf's own: `3200ms` for up to 9 members.
          schema:
            type: string
            pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
          example: 5s
        - name: relay
          in: query
          description: >-
            In a Serf cluster: the number of other members through which each answer is also sent,
            in case a packet is lost.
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
          description: '`overloaded`: 64 queries of this node are in progress.'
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
        Leases the oldest query that no program has. Answer it with `/queries/{id}/answer` before
        `leaseUntil`; otherwise the next program gets it, three times at most.

        Queries wait for a program if one polls for their name, and for 30 s after that poll's
        `wait` ends. Other queries are not answered. `HEAD` leases nothing.
      tags: [messages]
      parameters:
        - name: names
          in: query
          description: Names of queries, separated by commas. By default, all queries.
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
          description: '`busy`: programs are asking for too many different queries.'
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
        The body is the answer. With `status=failed`, the body is an error message for the asker, in
        UTF-8, and its first 4 KiB are shown. Members of a Serf cluster do not get that message.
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
        description: At most as many bytes as the query's `limit`.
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
            The lease has ended (`lease-over`), the query already has an answer
            (`already-answered`), or its time is over (`call-over`).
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
      summary: Call a method of a member
      description: |
        The body is the call, whatever its type, and the body of the response is the reply. `ping`,
        `echo` and `self` are methods of every node with lanes, this one included. `self` returns
        the member's own `/self`, without `permissions`. The application beside the member serves
        all other methods with `/rpc/next`. The method name `reply` is not possible.

        Methods that begin with `pingd.` are reserved for nodes, and get 403 `not-permitted`. Only
        `pingd.read` and `pingd.view` are open, with the permission `read`, and `pingd.forget` and
        `pingd.keys`, with `operate`.

        `timeout` covers the whole call. If the client disconnects, the call is cancelled. A call is
        sent once. After `deadline`, `call-lost` or `node-unresponsive`, it may have been carried
        out or not.
      tags: [messages]
      parameters:
        - name: member
          in: path
          required: true
          description: A member's name, or `*` for the one that the parameters choose, by default the nearest.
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
          description: Call the owner of this key, as in `/owner`. Use it with `*`, and not with `near`.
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
            The reply, at most 1 MiB. If the path has `*`, the header `Pingd-Member` names the member.
            `Pingd-Detour` names the third member if the reply has come through one.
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
            `unknown-member`: there is no such member. `unknown-method`: no program there serves the
            method.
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
            - `application-failed`: the application reports an error, and `detail` has its message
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
          description: No reply came in time. The call may have been carried out.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
              example:
                type: about:blank
                title: Gateway Timeout
                status: 504
                detail: '"node2" did not answer in time; the call may have been carried out.'
                code: deadline
                retryable: false
        default: { $ref: '#/components/responses/Problem' }

  /rpc/next:
    get:
      operationId: takeCall
      summary: Get the next call for this node's application
      description: |
        Leases the oldest call that no program has. Reply with `/rpc/{id}/reply` before
        `leaseUntil`; otherwise the next program gets the call, with another id. After three leases,
        the caller gets `application-failed`. So a call may be carried out more than once if its
        lease is too short.

        A method is available while a program polls for it, and for 30 s after that poll's `wait`
        ends. Calls of other methods get `unknown-method`. `HEAD` leases nothing.
      tags: [messages]
      parameters:
        - name: methods
          in: query
          description: Names of methods, separated by commas. By default, calls of all methods.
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
          description: '`busy`: programs are asking for too many different methods.'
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
        The body is the reply. With `status=failed`, the body is an error message for the caller, in
        UTF-8, and its first 4 KiB are shown.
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
          description: Whether the application carried out the call.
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
            The lease has ended (`lease-over`), the call already has a reply (`already-answered`),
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
      summary: Round trips of this node's latest probes
      description: |
        The latest probe of each member, in the order in which they ended. A node probes one member
        in each probe interval, so in a cluster of n members a value is up to n intervals old; `at`
        has its time.

        `rttMs` is the time from the ping to its ack. It is missing if no ack came directly and
        within the probe's timeout, which alone does not make a member suspect. Probes do not change
        the version of the member list.

        Numbers grow by one with each probe, and are higher after a restart. To continue, set
        `after` to `last`.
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
      summary: Round trips from this node to the members
      description: >-
        In a Serf cluster, each member that this node has probed has a network coordinate, from
        which the distance to any other member is estimated. In other clusters, the list has the
        median of this node's last three round trips to each member.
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
      summary: The round trip between two members
      description: >-
        In a Serf cluster, this is an estimate from their coordinates, like that of `serf rtt`. In
        other clusters, it was measured by this node, or by one of the two if it is a pingd node.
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
          description: The round trip.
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
            `unknown-member`: no member has that name. `no-round-trip`: the distance is not known
            yet.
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
      summary: Rate, errors and response times of sites, services and instances
      description: >-
        The requests and forwarded connections of the last minute, summed over the members that
        relay them. The node asks up to 128 members for 1 s, and at most once a second. See
        `docs/operate/monitoring.md`.
      tags: [cluster]
      responses:
        '200':
          description: The figures; services and instances without known requests are left out.
          content:
            application/json:
              schema:
                type: object
                required: [services, instances, gateways, notKnown, sites, sitesNotKnown, failures]
                properties:
                  services:
                    type: array
                    description: What the clients have got.
                    items: { $ref: '#/components/schemas/TrafficRow' }
                  instances:
                    type: array
                    description: The attempts, also those that were repeated elsewhere.
                    items: { $ref: '#/components/schemas/TrafficRow' }
                  gateways:
                    type: array
                    description: The members that have relayed these requests.
                    items: { type: string }
                  notKnown:
                    type: array
                    description: The members that may have relayed more.
                    items: { type: string }
                  sites:
                    type: array
                    description: The published sites, also those without requests.
                    items: { $ref: '#/components/schemas/SiteTraffic' }
                  sitesNotKnown:
                    type: array
                    description: Further members that may have sites or requests that `sites` lacks.
                    items: { type: string }
                  failures:
                    type: array
                    description: Up to ten of the last hour for each service, the newest first.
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
      description: >-
        The node asks up to 128 members for 2 s. Each keeps 1,000 such requests in memory. With both
        `failed` and `slower`, a request is listed if it is either; without both, all are. Needs the
        permission `read`. See `docs/operate/monitoring.md`.
      tags: [cluster]
      parameters:
        - name: failed
          in: query
          description: Those with 4xx or 5xx, and those that were abandoned or redirected in a loop.
          schema: { type: boolean }
        - name: slower
          in: query
          description: Those whose response took this long to begin; at least `500ms`.
          schema: { type: string, minLength: 1 }
          example: 1s
        - name: since
          in: query
          description: >-
            Only requests since then: a duration before now, or a time in RFC 3339 format that is
            not in the future.
          schema: { type: string, minLength: 1 }
          example: 1h
        - name: limit
          in: query
          description: The most requests. The oldest of the most frequent kind are left out first.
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
                    description: The oldest first.
                    items: { $ref: '#/components/schemas/LoggedRequest' }
                  complete:
                    type: boolean
                    description: False if further such requests may have been left out.
                  notKnown:
                    type: array
                    description: The members that have not told theirs, and the dead gateways.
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
        One entry for each host that this node publishes or redirects, if it has a public listener
        with TLS. See `docs/proxy/certificates.md`.
      tags: [cluster]
      responses:
        '200':
          description: The hosts, sorted by name.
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
      summary: Order a host's certificate now, with a new key
      description: >-
        This gateway orders despite any back-off, and all gateways then serve the result. After a
        failure they keep trying. In `GET /certificates`, the order has succeeded when
        `orderedFingerprint` differs from `replaces`, and has failed when there is a `failedBy`.
      tags: [cluster]
      parameters:
        - name: host
          in: path
          required: true
          description: A host that this node publishes or redirects.
          schema: { type: string, minLength: 1, maxLength: 253, pattern: '^[A-Za-z0-9][A-Za-z0-9.-]*$' }
          example: example.com
      responses:
        '202':
          description: The order begins.
          content:
            application/json:
              schema:
                type: object
                required: [host, limits]
                properties:
                  host: { type: string }
                  replaces:
                    type: string
                    description: The `orderedFingerprint` until now. Missing for a first certificate.
                  limits:
                    type: array
                    description: What the order uses of the CA's limits, and which gateways it does not reach; a sentence each.
                    items: { type: string }
              example:
                host: example.com
                replaces: 4f2ba5e6ff37f49d140806b7738d518a225ce48a50167fdc030445a2049b7c89
                limits: ["Its validations have failed 0 times within an hour; Let's Encrypt allows 5."]
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '404':
          description: '`unknown-host`: this node does not publish the host.'
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '409':
          description: '`not-ordered`: pingd orders no certificate for the host.'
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
      summary: Measurements of this node for charts
      description: >-
        The node takes a sample every 10 s, and keeps those of the last 6 hours until it stops. Each
        figure is a column with one value for each sample, the oldest first. All columns have the
        same length. Samples are missing for times when the process was paused.
      tags: [node]
      parameters:
        - name: since
          in: query
          description: >-
            Only samples since then: a duration before now, or a time in RFC 3339 format that is not
            in the future.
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
        Each other pingd node that is alive gets the message once, over a lane. Members without
        lanes get it in a packet, if they are among the few that gossip reaches: by default 4 times
        the number of digits of the cluster's size. This node does not receive it itself.

        The response comes when the message is queued. To learn who has received it, use
        `POST /send`. To reach members that are away too, use `POST /events/{name}`.
      tags: [messages]
      parameters:
        - $ref: '#/components/parameters/IdempotencyKey'
      requestBody:
        required: true
        description: 'At most about 1,390 bytes: the size of a packet, less label and encryption.'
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
            the body is too large. `limit` is the number of bytes that fit.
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
          One segment of the path. The API accepts any number of segments: write slashes as they
          are, such as `/proxy/node2/static/index.html`. OpenAPI cannot describe that. Generated
          clients escape the slashes, and the application then gets `%2F`.
        schema: { type: string }
        example: index.html
    get:
      operationId: getProxy
      summary: Relay a request to the application beside a member
      description: |
        Relays any method, path and query to the application that the member's `--upstream` names.
        The response has the application's status, headers, body and trailers. Bodies are streamed
        in both directions, and may have any size. `path` may have any number of segments, and is
        passed on unchanged.

        - A response that has come through a third member names it in `Pingd-Detour`.
        - Headers of a single connection are removed. `Via`, `Forwarded` and `X-Forwarded-…` are
          added; those of a client at a public address are removed first. `docs/proxy/proxy.md` lists
          the other headers and trailers that are removed.
        - Redirects and cookies in the response lead back through the proxy.
        - With `Upgrade`, the connection changes to another protocol, such as WebSocket.
        - `Authorization` is removed if this node uses tokens.
        - A page cannot use the API. A browser that opens it on loopback gets a 307 to
          `proxy.localhost`. At the API's own origin, responses have a `sandbox` policy.

        See `docs/proxy/proxy.md`.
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
      summary: Relay a POST to the application beside a member
      description: See GET. All other methods are relayed too.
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
      summary: Relay a PUT to the application beside a member
      description: See GET. All other methods are relayed too.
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
      summary: Relay a PATCH to the application beside a member
      description: See GET. All other methods are relayed too.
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
      summary: Relay a DELETE to the application beside a member
      description: See GET. All other methods are relayed too.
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
        Each service that a member announces (`--service`), with its instances as this node sees
        them. See `docs/proxy/services.md`.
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
                    description: The members whose latest instances are not known; usually missing.
                    items: { type: string }
                  complete:
                    type: boolean
                    description: >-
                      False at a first node that has reached no address of its join list, and so
                      lists only its own services; otherwise missing.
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
      description: The status is 200 also if no instance is healthy.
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
      summary: Stop missing a service, and end the sites that it has announced
      description: >-
        Ends the findings `instance-expired`, `service-crashing` and `redundancy-lost` of this node
        for the service. All gateways stop serving the hostnames that it has announced, except those
        that an instance still announces. A site in a gateway's settings, or a forward, still
        expects it.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
      responses:
        '200':
          description: The node remembers no loss of the service any more.
          content:
            application/json:
              schema:
                type: object
                required: [service, retired]
                properties:
                  service: { type: string }
                  retired:
                    type: boolean
                    description: False if the node was missing no instance of it, and no site has ended.
                  hostnames:
                    type: array
                    items: { type: string }
                    description: The announced hostnames that the service has given up.
                  notKnown:
                    type: array
                    items: { type: string }
                    description: The gateways that have not replied, and may still serve one.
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
        description: One segment of the path, or any number, as in `/proxy/{member}/{path}`.
        schema: { type: string }
        example: index.html
      - name: Pingd-Key
        in: header
        description: Requests with the same key go to the same instance, as long as it is healthy.
        schema: { type: string }
        example: user-42
    get:
      operationId: getServiceProxy
      summary: Relay a request to a healthy instance of a service
      description: |
        Like `/proxy/{member}/{path}`. The response names the member in the header `Pingd-Member`.

        A request that did not reach the application goes to another instance. One that may have
        reached it does so only if its method is safe to repeat, and no response has begun. See
        `docs/proxy/services.md`.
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
      summary: Relay a POST to a healthy instance of a service
      description: See GET. All other methods are relayed too.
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
      summary: Relay a PUT to a healthy instance of a service
      description: See GET. All other methods are relayed too.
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
      summary: Relay a PATCH to a healthy instance of a service
      description: See GET. All other methods are relayed too.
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
      summary: Relay a DELETE to a healthy instance of a service
      description: See GET. All other methods are relayed too.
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
        The addresses must be within `--service-register`, which may limit the service's ports. The
        instance gets requests once its check has passed. The same request again renews `ttl`.
        `docs/proxy/services.md` has the rules.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - $ref: '#/components/parameters/InstanceId'
        - name: timeout
          in: query
          description: How long to wait for `settled`. By default the node responds at once.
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
        The response comes when the open requests have ended, or after `timeout`; then `open` is
        above 0, and those requests go on.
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
          description: When WebSockets and event streams to a GET are ended. The default is `15s`.
          schema: { $ref: '#/components/schemas/StreamTime' }
          example: 15s
        - name: crashed
          in: query
          description: Whether the application has crashed; the node then reports `instance-expired`.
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
            With `false`, `crashed` and `expected` make a loss only if the node has seen the instance
            healthy. Otherwise a crash counts as a failed start, and a stop does not count.
          schema: { type: boolean }
        - name: stopping
          in: query
          description: >-
            Whether the application is about to be stopped although requests are open. A response
            that has neither a length nor chunks then ends as an error, because it may be cut.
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
      summary: Take this node's instances out
      description: >-
        The instances get no new requests until `resume`, or until the node restarts. The response
        comes when their open requests have ended, or after `timeout`; then `open` is above 0.
        Before it responds, the node gossips the change for up to a second.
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
          description: Whether the drain outlasts a restart of the node. It needs `--data-dir`.
          schema: { type: boolean }
        - name: endStreams
          in: query
          description: >-
            When WebSockets, event streams to a GET and forwarded TCP connections are ended. By
            default the connections end at `timeout`, and the others go on.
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
      summary: Put this node's instances back
      description: >-
        The response comes when a check that began after this request has passed, or after `timeout`
        with the present health. Before it responds, the node gossips the change for up to a second.
        A replaced instance returns only if it is named, or if the node has no other.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/ServiceName'
        - name: timeout
          in: query
          description: How long to wait for a good check. The default is `30s`.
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
      description: >-
        `promises` says what was seen of the members, sites, services and queues, and `ok` is true
        only if all of them hold. There is one finding for each member that is dead or suspect, or
        alive but in trouble, and for everything that is down, full, failing or slow at any member.
        Each says what happened, since when, why, and what to do. Members with the same trouble
        share a finding. `docs/reference/findings.md` explains the promises and each code.
        A node that is too busy answers with what it knew last; `unchecked` then has the age.
      tags: [cluster]
      parameters:
        - name: local
          in: query
          description: Whether to leave out what other members have found.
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
                      db-1 is dead: port 7946 refuses connections; the program has ended, or a
                      firewall rejects them.
                    advice: >-
                      If db-1 does not run on 10.0.0.7, read the end of its log and start it; if it
                      runs, open port 7946 in the firewall.
                    evidence:
                      - A ping over UDP got no answer.
                      - web2 was asked to ping it, and got no answer either.
        '400': { $ref: '#/components/responses/InvalidRequest' }
        '401': { $ref: '#/components/responses/Unauthorized' }
        '403': { $ref: '#/components/responses/ForeignOrigin' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '503': { $ref: '#/components/responses/NodeUnavailable' }
        default: { $ref: '#/components/responses/Problem' }

  /doctor:
    get:
      operationId: examineCluster
      summary: Problems in the whole cluster, from tests of its links
      description: >-
        Has the pingd members test their links with small and large packets, over UDP and TCP: all
        pairs of up to 64 members, and a sample of more. Members that are not pingd nodes are only
        tested by others. It also compares the members' views. There is one finding for each cause,
        however many links it affects. `silent` lists members that did not answer within `timeout`.
        A request that comes during a run gets the result of that run.
      tags: [cluster]
      parameters:
        - name: timeout
          in: query
          description: How long to wait for the members. The default is `5s`.
          schema: { $ref: '#/components/schemas/SendTimeout' }
          example: 5s
        - name: links
          in: query
          description: Whether the response has the result of each tested link.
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
                unchecked: [web3 did not answer the doctor.]
                at: '2026-11-22T10:05:00.000Z'
                pairsTested: 6
                pairs: 6
                asked: 4
                answered: 3
                silent: [{ member: web3, reason: It did not answer in time. }]
                findings:
                  - code: udp-blocked
                    severity: warning
                    member: db-1
                    since: '2026-11-22T10:00:03.120Z'
                    summary: 'db-1 is alive, but has a problem: it answers over TCP, but not over UDP.'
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
        Reads one of these paths from another pingd member, over a lane, with that path's
        parameters. The response is that member's, and has at most 8 MiB.
        A member whose `--http-allow` lacks `read` returns 403,
        except for `self`.
      tags: [node]
      parameters:
        - $ref: '#/components/parameters/NodeName'
        - name: path
          in: path
          required: true
          description: The path at that member, without its slash.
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
      description: >-
        Prometheus's text format, version 0.0.4, whatever `Accept` says. The values are current for
        each response. If the node's own thread does not answer within two seconds, or has stopped,
        `pingd_node_responding` is 0 and the node's metrics are missing. `docs/reference/metrics.md`
        describes the main metrics, and `scripts/packaging` has alerts and a Grafana dashboard.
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
        The tags from `--meta`, `PUT` and `PATCH`, and the free space. A member has at most 512
        bytes of metadata, without white space. All members see it in `/members`.

        The node itself uses the tag `pingd`, which is not shown here; `reserved` is its size. It
        announces the address of the HTTP API, as `"pingd":{"v":1,"http":"host:port"}`. The address
        is left out for a unix socket, and for a loopback address if gossip uses another one.

        With `--serf`, the metadata are Serf's tags, whose values are text.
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
        The response comes when the cluster has been told, or after `timeout`. Then `told` is false,
        and the node continues to tell it. If two requests come at once, both are carried out, one
        after the other.

        The tags last until the process stops. They are also replaced when the node reloads its
        configuration (SIGHUP) and finds other tags there than the time before.

        With `--serf`, numbers, `true` and `false` become text. Objects, arrays and null get 400.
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
        stay. Otherwise like `PUT`.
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
        Names are looked up, and all addresses are dialled at once. The response comes when every
        address has a result, or after `timeout`; attempts that are still in progress then continue.
        A name with several addresses counts as joined when one of them is.

        With `key`, the node first tries that key at the first address. If the member there has it,
        it replaces the node's keys. A node that has had other members keeps its keys.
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
            `has-members`: the node has had other members, so it does not take `key`. `leaving`: it
            is leaving the cluster.
          content:
            application/problem+json:
              schema: { $ref: '#/components/schemas/Problem' }
        '415': { $ref: '#/components/responses/UnsupportedMediaType' }
        '421': { $ref: '#/components/responses/MisdirectedRequest' }
        '500': { $ref: '#/components/responses/KeyringNotSaved' }
        '502':
          description: '`join-failed`: no address was reached. `addresses` has the reason for each.'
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
      description: |
        It changes nothing, and needs the permission `operate`, as the leave does. It counts the jobs
        that get no second copy within a second.
      tags: [cluster]
      responses:
        '200':
          description: What only this node's disk has; all 0 without `--data-dir`.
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
      description: >-
        The node tells the other members that it leaves. It responds when they have been told, or
        after `timeout`; then `told` is false. It finishes open requests and exits with code 0.
        Further requests meanwhile get the same response. A leave cannot be cancelled.
        With `--public-ready-path`, that path fails first, for half of `timeout` at most.
        The node hands its jobs over within `timeout`. `stranded` counts the messages and jobs that
        only its disk has; it is absent if the disk fails.
      tags: [cluster]
      parameters:
        - name: timeout
          in: query
          description: How long to wait until the cluster has been told. The default is `5s`.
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
                  told: { type: boolean, description: Whether the other members were told in time. }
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
        The owner is found by consistent hashing (rendezvous hashing) over the members that are
        alive or suspect. Nodes that see the same members name the same owner. When a member goes,
        only its keys move, about one of n. `docs/cluster/ownership.md` explains the calculation, with
        test vectors. `"to":{"owner":"user-42"}` sends a message to the owner.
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
            Also list this many members in `owners`, for replicas; all candidates if there are fewer.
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
        Keys are named by the first 16 hexadecimal digits of their SHA-256, which does not reveal
        them. The primary key encrypts, and all keys decrypt. With `scope=cluster`, the response has
        the keys of each member.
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
      summary: Add a key, or encrypt with another one
      description: |
        To replace a key without an interruption, install the new one on every node, then use it on
        every node, then remove the old one everywhere. If a node uses a key that others do not
        have, they cannot read its messages.

        With `--data-dir` or `--keyring`, the change is written to the keyring file before it is
        applied, and `saved` is true. Otherwise it lasts until the process stops.

        With `scope=cluster`, all members make the change: those of a Serf cluster by Serf's
        queries, others over lanes. The response says which members have done it, which have not,
        and why. A key is used only if every member is known to have it, and removed only if no
        member encrypts with it. Otherwise nothing changes, and the response is 409 with the
        members' names.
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
          description: The key's name.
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
      description: 200 if the node's own thread answers within a second. Needs no token.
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
        200 if the node listens, is not leaving, has found its cluster (`complete` in `/members`),
        and can store messages if it has a data directory. The first node of a cluster is ready
        alone if its join list leads to no other node. A node that remembers members in its data
        directory is ready after 3 s, even if all are silent. A joining node is not ready while
        members list its name at another address. Needs no token.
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
      summary: This description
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
      description: The name of the instance among those that this node has of the service.
      schema: { $ref: '#/components/schemas/InstanceId' }
      example: blue
    ChosenInstance:
      name: instance
      in: query
      description: The id of one instance. By default, all that this node has of the service.
      schema: { $ref: '#/components/schemas/InstanceId' }
      example: blue
    ChosenService:
      name: service
      in: query
      description: >-
        Choose among the members that have a healthy instance of this service. An unknown service
        gets 404 `unknown-service`, and one without such an instance 503 `no-healthy-instance`.
      schema: { type: string, minLength: 1 }
    ChosenTags:
      name: meta
      in: query
      description: >-
        Choose among the members with this tag: `meta=role=db`, or `meta.role=db`. If repeated, a
        member must have all of them.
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
        The event's name, at most 255 bytes and without `*`. Names that begin with `_serf_` are
        reserved for Serf.
      schema:
        type: string
        minLength: 1
        maxLength: 255
        pattern: '^(?!_serf_)[^*\x00-\x1F\x7F]+$'
      example: deploy
    KeyScope:
      name: scope
      in: query
      description: The keyring of this node, or those of all members.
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
        How long to wait for the members, from `1ms` to `60s`. A change asks them twice. Only with
        `scope=cluster`.
      schema: { $ref: '#/components/schemas/SendTimeout' }
    Peek:
      name: peek
      in: query
      description: >-
        `true` for a client that only looks, such as a dashboard. Durable messages then go on
        waiting for their reader. Not with `consumer`.
      schema: { type: boolean }
    JobDelay:
      name: delay
      in: query
      description: The time until a worker may have a job.
      schema: { $ref: '#/components/schemas/JobDelay' }
    JobTtl:
      name: ttl
      in: query
      description: After `delay` plus `ttl`, a job no longer starts; it becomes a dead letter.
      schema: { $ref: '#/components/schemas/JobLifetime' }
    JobAttempts:
      name: attempts
      in: query
      description: The leases after which a job becomes a dead letter.
      schema: { $ref: '#/components/schemas/JobAttempts' }
    JobBackoff:
      name: backoff
      in: query
      description: The longest pause after the first failure.
      schema: { $ref: '#/components/schemas/JobBackoff' }
    JobMinCopies:
      name: minCopies
      in: query
      description: With 2, the request fails unless two disks have the jobs.
      schema: { type: integer, minimum: 1, maximum: 2 }
    IdempotencyKey:
      name: Idempotency-Key
      in: header
      description: >-
        A key that makes retries of this request safe: 1 to 255 visible ASCII characters, plain or
        as a string of RFC 8941. The node remembers it for 24 hours, and at most the newest 100,000
        keys.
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
      description: How long the worker has the jobs, from `1s` to `12h`. The default is the queue's, or `30s`.
      schema: { $ref: '#/components/schemas/Duration' }
    JobWorker:
      name: worker
      in: query
      description: >-
        A name of up to 128 bytes, by which workers are counted. Without it, all workers at one node
        count as one.
      schema: { type: string, minLength: 1, maxLength: 128 }
    IfNoneMatch:
      name: If-None-Match
      in: header
      description: 304 if the version is still one of these.
      schema: { type: string }
      example: '"17"'

    ToldTimeout:
      name: timeout
      in: query
      description: How long to wait until the cluster has been told, from `1ms` to `60s`.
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
        What the browser may do with the page. Its style and script are named by their hashes.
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
        `payload-too-large`: this cluster cannot carry so much. `body-too-large`: the body is too
        large. `limit` is the number of bytes that fit.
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
        `payload-too-large`: a payload has more than 1 MiB, or the request has too many jobs or
        bytes. `body-too-large`, as for every request. Nothing was stored.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    JobKeyReused:
      description: >-
        `idempotency-key-reused`: the key belongs to other payloads.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    JobsNotStored:
      description: >-
        `no-holder`, `holder-unavailable` or `members-not-known`, as for every queue. With
        `minCopies=2` also `too-few-holders`: nothing was stored; or `copy-missing`: only the
        first holder has stored the jobs.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    QueueFull:
      description: >-
        `queue-full`: the queue, all queues of its holder, or its disk is full. Nothing was
        stored.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NoSuchJob:
      description: '`job-not-found`: no member has a job with this id.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    TooManyQueues:
      description: '`queue-full`: the holder has the settings of 10,000 queues.'
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    NoHolder:
      description: >-
        `no-holder`: no live member holds queues; nothing was done. `holder-unavailable`: no holder
        answered within 10 s; the request may have been carried out. `members-not-known`: the node
        has not found its cluster yet. `node-stopped`: it is stopping, and hands out no more jobs.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    LeaseExpired:
      description: >-
        `lease-expired`: the job of every token has been released, leased again, finished or given
        up since. Nothing was changed.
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
      description: The node is not healthy; `reason` says why.
      content:
        application/json:
          schema: { $ref: '#/components/schemas/Health' }
          example:
            status: unavailable
            reason: The node has not reached another member of the cluster yet.
    InvalidRequest:
      description: >-
        `invalid-request`: a field or parameter is invalid, and `field` names it. `bad-request`: the
        request is not valid HTTP.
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
        `metadata-too-large`: the metadata would have `bytes` bytes, and `limit` is 512. The present
        metadata leaves `left` bytes. `body-too-large`: the body is too large.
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
        `members-not-known`: the node has not found its cluster yet. For a service also
        `instances-not-known`: the node lacks the instances of the `members`.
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
      description: >-
        `no-live-member`: no member is alive, not even this node, or no candidate has the tags.
        `instances-not-known`: the node lacks the instances of the `members`.
        `no-healthy-instance`: the service has no healthy instance. `members-not-known`: the node
        has not found its cluster yet.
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
      description: >-
        `primary-key`: the key that encrypts cannot be removed. `keyring-full`: there are already 16
        keys. `keys-changed`: another request changed the keyring at the same time.
        `members-cut-off`: with `scope=cluster`, `members` could not talk to the others any more.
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
      description: The keys, the primary first; with `scope=cluster`, the answer of each member.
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
        `proxy-not-allowed`: the member does not relay this method or path, or its `--service-allow`
        excludes this node. Or one of the usual reasons for 403.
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
        `registration-not-allowed`: an address is outside `--service-register`, or is a listener of
        the node. `hostname-not-allowed`: no gateway has a new hostname of `publish` in its
        `--public-domain`. The codes of a foreign origin and of a missing permission apply too.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    InstanceConflict:
      description: >-
        `instance-of-settings`: only the settings change this instance. `too-many-instances`: the
        node has reached its limit.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
    UnknownService:
      description: >-
        `unknown-service`: no member has the service; for a drain or a resume, this node does not.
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
        `no-healthy-instance`, with `Retry-After` and the reasons of up to 20 instances. Or
        `members-not-known`, `instances-not-known` or `shutting-down`.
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
      description: >-
        Nothing was done: `unreachable`, no lane to the member could be opened; `no-lane`, the
        member does not support lanes; `upstream-unreachable`, the application accepts no
        connection. The application may have carried out the request: `call-lost`, the member
        restarted, stopped or died; `bad-upstream-answer`, `broken-answer`, the response is invalid.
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
        member sent nothing in time. The application may have carried out the request, so
        `retryable` is true only for idempotent methods.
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
            detail: 'The request has passed this node before; an application sends it in a circle.'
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
        `foreign-origin`: the request comes from a web page of another origin. `not-permitted`: the
        token, the local user or the node lacks the permission. For a token, `WWW-Authenticate`
        names it as `scope`; for a user, `detail` has the setting to add.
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
        `misdirected-request`: the node does not know the name in `Host` as its own, or applications
        have another address (`--proxy-listen`), which `detail` names.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Misdirected Request
            status: 421
            detail: This node does not accept the host name example.com; start it with --http-host example.com.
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
      description: No response came in time.
      content:
        application/problem+json:
          schema: { $ref: '#/components/schemas/Problem' }
          example:
            type: about:blank
            title: Gateway Timeout
            status: 504
            detail: '"node2" did not answer in time; the call may have been carried out.'
            code: deadline
            retryable: false
    ReadsOverloaded:
      description: >-
        `overloaded`: too many responses of other members are in progress. `busy`: the member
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
        the node has not found its cluster yet.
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
        Any other error: 400 `tls-required`, 404 `not-found`, 405 `method-not-allowed` with `Allow`, 408
        `request-timeout`, 413 `body-too-large`, 414 `uri-too-long`, 417 `expectation-failed`, 431
        `head-too-large`, 501 `not-implemented`, 503 `server-busy` with `Retry-After` or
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
      description: From `1ms` to `60s`. The default is `10s`, unless the operation says otherwise.
      type: string
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    SendLifetime:
      description: >-
        How long a durable message waits for its recipients, from `1s` to `168h`. Without it, the
        message waits until its recipient is forgotten, or has left for good a day ago. Only with
        `durable`.
      type: string
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
      example: 1h
    Topic:
      description: >-
        A name by which applications that share a node tell their messages apart: 1 to 255 visible
        ASCII characters without spaces. A message with a topic may have 1 MiB, and `reliable` must
        not be false. Members without lanes get only the payload.
      type: string
      pattern: '^[!-~]{1,255}$'
      example: mail
    SendWait:
      type: string
      enum: [sent, delivered]
      description: >-
        How far each copy must come before the response. The default is `delivered`, except that a
        durable message is answered once it is stored.
    MemberState:
      type: string
      enum: [alive, suspect, dead, left]
    Versions:
      type: object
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
        self: { type: boolean, description: Whether this is the node that responds. }
        incarnation:
          type: integer
          format: int64
          minimum: 0
          maximum: 4294967295
          description: A number that the member increases to correct what others say about it.
        meta:
          type: object
          description: >-
            The metadata, if it is a JSON object with unique keys, or the tags of a member of a Serf
            cluster.
        metaBase64:
          type: string
          contentEncoding: base64
          description: The metadata, at most 512 bytes.
        http:
          type: string
          description: The address of the member's HTTP API, if it is known.
        tls:
          type: boolean
          description: True if that API uses TLS; otherwise missing.
        protocol: { $ref: '#/components/schemas/Versions' }
        delegate: { $ref: '#/components/schemas/Versions' }
        since:
          type: string
          format: date-time
          description: When `state` last changed, by the clock of the node that responds.
        cause:
          type: string
          description: >-
            Why the member died, such as `process-ended`, if that is known. It stays when Serf lists
            a member that was seen to die as `left`.
        unreplaced:
          type: boolean
          description: >-
            True for a retired member while no other one is known to serve each of its sites and
            services, and its group. It stays listed until then, or until it is forgotten.
        instances:
          type: array
          description: The healthy instances of the service. Only in `/members?service=`.
          items: { $ref: '#/components/schemas/Instance' }
        history:
          type: array
          maxItems: 10
          description: >-
            The newest entries about the member, the newest first. Only in `/members/{name}`.
          items: { $ref: '#/components/schemas/HistoryEntry' }
    Members:
      type: object
      required: [self, version, counts, members]
      properties:
        self: { type: string, description: The name of the node that responds. }
        version:
          type: integer
          format: int64
          minimum: 0
          description: Grows with every visible change.
        complete:
          type: boolean
          description: >-
            False while the node has not found its cluster, so that members may be missing.
            With `service`, also false while the node does not know which
            instances it has.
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
          description: By the clock of the node that has recorded it.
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
        service: { type: string, description: 'For a change of an instance, its service.' }
        version: { type: string, description: What the id and the tags of that instance say. }
        evidence:
          type: array
          description: The observations that led to it, the oldest first.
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
            `refutation`, `claim`, `vote`, `own-state` or `finding`; others may follow.
        by: { type: string, description: The member that pinged or accused; otherwise this node. }
        result:
          type: string
          description: 'The result for programs, such as `no-answer` or `refused`.'
        text: { type: string, description: 'The same for people, in a sentence.' }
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
          description: The members that did not answer in time, and may still list it.
          items: { type: string }
        cancelled:
          type: array
          description: >-
            The durable messages for the member that nodes have deleted. A node whose `--http-allow`
            lacks `read` deletes its messages too, but is missing here.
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
            Names of members. Without it, the message goes to every other member that is alive or
            suspect. A single name needs no list: `"to":"node2"`. `"to":{"owner":"user-42"}` is the
            same as `owner`. `"to":{"near":1,"meta":{"role":"cache"}}` selects the nearest members
            with a tag; that object takes `service` too.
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
          description: >-
            With `durable` and `owner`: if the owner dies or leaves before it has confirmed the
            message, send it to the next owner. Both may then have it. The message is accepted also
            while all candidates are away.
        key:
          type: string
          description: 'The payload is `{"key":…,"value":…}`, in Go''s formatting.'
        value:
          type: integer
          format: int64
          minimum: 0
          description: 'With `key`: only digits, up to 2^64-1.'
        text: { type: string, description: The payload is this text in UTF-8. }
        json:
          description: >-
            The payload is this value, without white space. Null counts as missing if there is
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
          description: 'True: over a stream or lane. False: best effort, in one packet.'
        timeout: { $ref: '#/components/schemas/SendTimeout' }
        wait: { $ref: '#/components/schemas/SendWait' }
        durable:
          type: boolean
          default: false
          description: >-
            Store the message on disk until each recipient has it. Not with `reliable` false.
        ttl: { $ref: '#/components/schemas/SendLifetime' }
    RecipientResult:
      type: object
      required: [to, status, via, bytes, ms]
      properties:
        line: { type: integer, minimum: 1, description: 'In a batch, the number of the line.' }
        to: { type: string, description: The recipient's name. }
        status:
          type: string
          enum: [queued, sent, delivered, failed]
          description: >-
            `queued`: the message waits in this node. `sent`: the recipient's operating system has
            received every byte. `delivered`: the recipient has stored it in its inbox.
        via:
          type: string
          enum: [stream, lane, packet, local, outbox]
          description: >-
            `lane`: the persistent connection between two pingd nodes. `local`: the message is for
            this node. `outbox`: a durable message that waits in the outbox, or has expired there.
        detour:
          type: string
          description: The third member through which the copy was delivered, if the direct link fails.
        confirmable:
          type: boolean
          description: Whether the recipient can report `delivered`.
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        ms:
          type: number
          format: double
          minimum: 0
          description: Milliseconds from the request to the result.
        error: { type: string, description: 'The reason for a failure, for people.' }
        code:
          type: string
          description: The reason for a failure, for programs.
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
          description: Copies that have not yet come as far as `wait` asks.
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
            Only of a durable batch. With a dot and the number of a line, it is the id of that
            message for `GET /send/{id}`.
        messages: { type: integer, minimum: 0, description: Lines that are not empty. }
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
          description: Copies that have not yet come as far as `wait` asks, or wait in the outbox.
        results:
          type: array
          description: >-
            The failed and pending copies, in the order of their lines. Empty for a durable batch
            without `wait`, which is as far as asked when it is stored.
          items: { $ref: '#/components/schemas/RecipientResult' }
        detours:
          type: array
          description: The recipients that got copies through a third member, if there are any.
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
        from: { type: string, description: The member that calls. }
        deadline:
          type: [string, 'null']
          format: date-time
          description: When the caller stops waiting, if known.
        attempt:
          type: integer
          minimum: 1
          maximum: 3
          description: 'How often the call has been leased, this time included.'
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
          description: Milliseconds from the ping to its ack, if it came directly and in time.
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
        self: { type: string, description: The node that responds. }
        estimated:
          type: boolean
          description: >-
            Whether the round trips are estimated from coordinates. Otherwise the node has measured
            them.
        members:
          type: array
          description: The members whose round trip is known, sorted by name.
          items:
            type: object
            required: [name]
            properties:
              name: { type: string }
              rttMs:
                type: number
                minimum: 0
                description: The round trip from this node to the member.
              coordinate: { $ref: '#/components/schemas/Coordinate' }
    Coordinate:
      type: object
      description: A point in a space in which distances are round trips, in seconds.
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
          description: When the first sample was taken. Missing if there are no samples.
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
          description: Messages that the inbox received, on average since the previous sample.
          type: array
          items: { type: number, format: double, minimum: 0 }
        sentPerSecond:
          description: Copies of messages that were sent, on average since the previous sample.
          type: array
          items: { type: number, format: double, minimum: 0 }
        dropped:
          description: >-
            Lost data since the previous sample: packets that could not be read or sent, packets
            that the operating system dropped, and broadcasts for which the queue had no room.
          type: array
          items: { type: integer, minimum: 0 }
        rttMedianMs:
          description: >-
            The median round trip of the probes since the previous sample. `null` if none was
            answered directly and in time.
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
            Requests of this node's visitors that were served, on average since the previous sample.
            `null` without a public listener.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        refusedPerSecond:
          description: Those that got 4xx.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        failedPerSecond:
          description: Those that got 5xx, or another error.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        gonePerSecond:
          description: Those whose visitor left before a response.
          type: array
          items: { type: [number, 'null'], format: double, minimum: 0 }
        backlogs:
          description: Up to 50 queues that this node has served; those with the highest peaks.
          type: array
          items: { $ref: '#/components/schemas/QueueBacklog' }
    QueueBacklog:
      type: object
      required: [queue, waiting]
      properties:
        queue: { type: string }
        waiting:
          description: >-
            The waiting jobs at this node. `null` if it has not counted them, or another member was
            the first holder.
          type: array
          items: { type: [integer, 'null'], format: int64, minimum: 0 }
    SequenceNumber:
      type: integer
      format: int64
      minimum: 0
    Event:
      type: object
      description: |
        One event of the stream. `data` is JSON: a `MemberEvent` if the type begins with `member-`, a
        `Receipt` if it is `receipt`, a `Gap` if it is `gap`, otherwise a `Message`.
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
          description: 'The member that sent it. Missing for Serf''s events, which do not name it.'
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
          description: 'The other members that it is sent to now: those that are alive or suspect.'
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
        from: { type: string, description: The member that answers. }
        ms: { type: number, minimum: 0, description: Milliseconds from the query to the answer. }
        bytes: { type: integer, minimum: 0, description: Size of the answer. }
        text: { type: string, description: 'The answer, when it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The answer. }
        error: { type: string, description: 'Why there is no answer, for people.' }
        detour: { type: string, description: 'The third member, if the answer has come through one.' }
    QueryEnd:
      type: object
      description: The last line of a stream of answers.
      required: [silent]
      properties:
        silent:
          type: array
          description: The members that were asked and did not answer.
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
          description: The members that were asked and did not answer.
          items: { type: string }
    TakenQuery:
      type: object
      required: [id, name, from, deadline, attempt, leaseUntil, limit, bytes, base64]
      properties:
        id:
          type: string
          description: 'The id of this lease, for the answer. It cannot be guessed.'
        name: { type: string }
        from: { type: string, description: The member that asks. }
        deadline:
          type: [string, 'null']
          format: date-time
          description: When the asker stops waiting, if known.
        attempt:
          type: integer
          minimum: 1
          maximum: 3
          description: 'How often the query has been leased, this time included.'
        leaseUntil: { type: string, format: date-time }
        limit: { type: integer, minimum: 0, description: The most bytes that the answer may have. }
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
      description: A DNS label. Capitals count as small letters.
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
        file: { type: string, description: The path of a certificate of `--public-cert`. }
        issuer: { type: string }
        fingerprint: { type: string, description: 'The SHA-256, in hexadecimal.' }
        expiresAt: { type: string, format: date-time }
        untrusted:
          type: boolean
          description: True if no known root vouches for it, and it is not the host's only file.
        trialIssuer:
          type: string
          description: The issuer of the present CA's certificate, if a better one is served.
        orderedFingerprint:
          type: string
          description: The fingerprint of the present CA's certificate, served or not.
        nextOrderAt:
          type: string
          format: date-time
          description: The next renewal, or the next attempt after a failure.
        orderedBy: { type: string, description: 'The gateway that orders now, or is about to.' }
        gateways:
          type: array
          description: >-
            The live gateways that have this certificate. Missing for a file, because the files of
            other gateways are not known.
          items: { type: string }
        error:
          type: string
          description: Why no certificate could be got or renewed, in the CA's words if it has any.
        failedBy: { type: string, description: The gateway whose order has had that error. }
        failingSince: { type: string, format: date-time }
        testFailure:
          type: string
          description: Why a gateway could not fetch a challenge itself.
        advice: { type: string, description: The next step. }

    TrafficRow:
      type: object
      required: [service, requests, errors, refused, perSecond]
      properties:
        service: { type: string }
        member: { type: string, description: Missing for a service as a whole. }
        id: { type: string, description: Missing if the instance has no id. }
        requests: { type: integer, format: int64 }
        errors: { type: integer, format: int64 }
        refused:
          type: integer
          format: int64
          description: Responses with 4xx.
        redirected: { type: integer, format: int64, description: Responses with 3xx except 304. }
        abandoned:
          type: integer
          format: int64
          description: Requests whose client left or stalled before the response began.
        perSecond: { type: number }
        p50Ms:
          type: number
          description: The time within which half of the responses began. Missing without any.
        p99Ms: { type: number, description: The same for 99% of the responses. }
    SiteTraffic:
      type: object
      required: [site, gateways, inMaintenance, figures]
      properties:
        site:
          type: string
          description: The host, with its prefix if the service has only one there.
        gateways: { type: array, description: Those that publish it., items: { type: string } }
        inMaintenance:
          type: array
          description: Those that show the page for maintenance instead.
          items: { type: string }
        figures: { $ref: '#/components/schemas/TrafficRow' }
    LoggedRequest:
      type: object
      required: [at, gateway, failed, durationMs, repeated]
      properties:
        at: { type: string, format: date-time, description: When the request ended. }
        gateway: { type: string }
        failed: { type: boolean, description: False if it was only slow. }
        host: { type: string, description: 'Missing for a TCP connection, as are the next two.' }
        method: { type: string }
        path: { type: string, description: 'Without the query, and cut at 256 bytes.' }
        status: { type: integer, description: Missing if the client got no response. }
        durationMs: { type: number, description: 'Until the response began, or else the end.' }
        site: { type: string }
        service: { type: string }
        member: { type: string, description: Missing if the request has reached no instance. }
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
        site: { type: string, description: Missing if the client was no visitor. }
        member: { type: string, description: Missing if the request has reached no instance. }
        id: { type: string, description: Missing if the instance has no id. }
        code: { type: string, description: "An error code, or the application's `status 500`." }
        reason: { type: string }
        repeated: { type: boolean, description: Whether the request was tried again afterwards. }

    Service:
      type: object
      required: [name, healthy, instances]
      properties:
        name: { type: string }
        healthy: { type: integer, description: The number of healthy instances. }
        instances:
          type: array
          description: Sorted by the names of their members, and then by id.
          items: { $ref: '#/components/schemas/Instance' }
        notKnown:
          type: array
          description: Up to 20 members that may have other instances than these; usually missing.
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
          description: >-
            `healthy`, `starting`, `failing`, `draining` or `unknown`; or `suspect`, `dead` or
            `left` if the member is. In an event also `removed`. A client must accept others.
        since: { type: string, format: date-time, description: When that health began. }
        reason: { type: string, description: Why the instance gets no requests. }
        scheme: { type: string, description: '`http`, `https` or `tcp`.' }
        address:
          type: string
          description: >-
            `host:port` at which other machines reach the application without the proxy; missing if
            only its member does.
        id:
          type: string
          description: >-
            Unique among the member's instances of the service; missing if the member names no
            instance.
        weight:
          type: integer
          description: Its share of the requests, from 1 to 10,000; missing if it is not known.
        tags: { type: array, items: { type: string } }
        publish:
          type: array
          items: { type: string }
          description: The hostnames that it announces; the status says if one is not served.
        note:
          type: string
          description: >-
            A doubt, as a sentence. For example, the check passes only by a redirect, the resolver
            is silent about the host name, or the entry stands for instances that are not known.
    OwnInstance:
      type: object
      required: [service, instance, open]
      properties:
        service: { type: string }
        instance: { $ref: '#/components/schemas/Instance' }
        open: { type: integer, description: Requests that the node still relays to them. }
        instances:
          type: array
          description: >-
            All instances that were meant. `instance` is one that has not reached the wanted state,
            or else the first.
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
            `http://`, `https://` or `tcp://`, an IP address or `localhost`, and a port. Or `file:` and
            the whole path of a folder, which takes neither `check` nor `connections`.
        fallback:
          type: string
          description: The file that a folder serves for pages that it lacks, like `/index.html`.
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
            Hostnames like `blog.example.com` under which gateways serve the service, if their
            `--public-domain` allows them, until the service is retired. See `docs/proxy/proxy.md`.
        connections:
          type: integer
          minimum: 1
          maximum: 65535
          description: Most connections to the application. By default only `--proxy-streams` limits them.
        ttl:
          type: string
          description: How long the registration lasts without a renewal, from `1s` to `24h`.
        replace:
          type: boolean
          description: Drain the node's older instances of the service once this one is healthy.
        replaceSettings:
          type: boolean
          description: The same, but only for the instances of the settings.
        endStreams: { $ref: '#/components/schemas/StreamTime' }
        check: { type: string, description: The path or URL that a GET request checks. }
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
        target: { type: string, description: The address to which the node relays requests. }
        source: { type: string, description: '`settings` or `registration`.' }
        open: { type: integer, description: Requests that the node relays to the instance. }
        settled:
          type: boolean
          description: It is healthy at its latest address, and all that it replaces has drained.
        stored:
          type: boolean
          description: The journal has the registration or removal, so it outlasts a restart.
        nextTarget: { type: string, description: A changed address that waits for its check. }
        checkFailure: { type: string, description: Why the last check has failed. }
        replacedBy: { type: string, description: The id of the instance that has replaced it. }
        expires: { type: string, format: date-time }
        notes:
          type: array
          items: { type: string }
          description: Why hostnames that this request has added will not be served, a sentence each.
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
          description: By the clock of this node.
        from:
          type: [string, 'null']
          description: >-
            The member at the address that the packet came from, or this node itself. An address can
            be forged. `null` for a stream, which does not name its sender, and for a packet from an
            unknown address.
        via:
          type: string
          enum: [stream, lane, packet, local]
          description: '`packet` for best-effort messages and gossip.'
        topic: { $ref: '#/components/schemas/Topic' }
        bytes: { type: integer, minimum: 0, description: Size of the payload. }
        key:
          type: string
          description: Only in messages of the ping/pong demo, which have no field but these two.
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
                    description: How often the message has been handed out, this time included.
        leaseUntil:
          type: [string, 'null']
          format: date-time
          description: >-
            When the lease ends and other clients with that name can get the messages. Null without
            messages.
        behind:
          type: integer
          minimum: 0
          description: Messages that the consumer has not had yet.
        lost:
          type: integer
          minimum: 0
          description: >-
            Messages that were deleted from the inbox before the consumer acknowledged them. If the
            consumer is new, and is the first reader after such a loss: all messages that this inbox
            has deleted unread.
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
                description: How often the message was handed out; 1 if it was damaged before that.
              message: { $ref: '#/components/schemas/Message' }
              damaged:
                type: boolean
                description: True if the payload is left out, because the message has failed its checksum.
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
                description: The number of the first message that the consumer has not had.
              leased:
                type: integer
                minimum: 0
                description: Messages that the consumer has had but not acknowledged.
              behind:
                type: integer
                minimum: 0
                description: >-
                  Messages that the consumer has not had. Pings count only if it reads them.
              lost:
                type: integer
                format: int64
                minimum: 0
                description: >-
                  Messages that were deleted before the consumer had acknowledged them, since it was
                  created. Those that found no room among the dead letters count; pings do not.
              topics:
                type: array
                items: { $ref: '#/components/schemas/Topic' }
                description: Empty if the consumer gets all messages.
              idleSeconds:
                type: integer
                minimum: 0
                description: >-
                  How long messages have waited without a request of the consumer. Missing if no
                  message waits.

    Outbox:
      type: object
      required: [messages, bytes, recipients]
      properties:
        messages: { type: integer, minimum: 0, description: The copies for the listed members. }
        bytes: { type: integer, format: int64, minimum: 0, description: Their size. }
        recipients:
          type: array
          description: The members for which messages wait, sorted by name.
          items: { $ref: '#/components/schemas/OutboxRecipient' }
        following:
          type: integer
          minimum: 0
          description: With `to`, the copies that follow their key.
        followingBytes: { type: integer, format: int64, minimum: 0, description: Their size. }

    JobId:
      type: string
      description: The same in every attempt.
      pattern: '^[0-9a-f]{32}$'
    JobDelay:
      type: string
      description: From `0s` to `8760h`, which is 365 days.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    JobLifetime:
      type: string
      description: From `1s` to `8760h`. The default is `168h`.
      pattern: '^([0-9]+(\.[0-9]+)?(ms|s|m|h|d))+$'
    JobBackoff:
      type: string
      description: >-
        Up to `24h`; the default is `10s`. It doubles with each failure, up to an hour or its first
        value. Each pause is between half of it and all of it.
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
            The payload is this value, without white space. Null counts as missing if there is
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
        Texts beside the payload, with 64 KiB together. A name has 1 to 256 letters, digits, `.`, `-`
        and `_`.
      maxProperties: 16
      additionalProperties: { type: string }
    JobFailure:
      type: object
      required: [attempt, at]
      properties:
        attempt: { type: integer, minimum: 0 }
        at: { type: string, format: date-time }
        worker: { type: string }
        error: { type: string, description: 'What the worker has said, or that its lease ran out.' }
    JobFailures:
      type: array
      description: The last three attempts that have failed, the oldest first.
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
          description: True if an operator has cancelled, purged or discarded the job; otherwise absent.
        attempt: { type: integer, minimum: 0, description: The attempts that have begun. }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        addedAt: { type: string, format: date-time, description: Absent for a job of 0.5.0. }
        ageSeconds: { type: integer, minimum: 0, description: The time since `addedAt`. }
        dueAt: { type: string, format: date-time, description: From when a waiting or delayed job may run. }
        worker: { type: string, description: Who has had the latest lease. }
        runningSeconds: { type: integer, minimum: 0, description: The time since a running job was leased. }
        leaseEndsAt: { type: string, format: date-time }
        failures: { $ref: '#/components/schemas/JobFailures' }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        attributes: { $ref: '#/components/schemas/JobAttributes' }
        notKnown:
          type: array
          items: { type: string }
          description: Members that may know a later state. A page has it once for all jobs.
    JobPage:
      type: object
      required: [queue, jobs, notKnown]
      properties:
        queue: { type: string }
        jobs: { type: array, items: { $ref: '#/components/schemas/Job' } }
        after: { type: string, description: 'Set if there may be more: repeat the request with it.' }
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more jobs, and are away or did not answer.
    JobIds:
      type: object
      required: [ids]
      additionalProperties: false
      properties:
        ids:
          type: array
          maxItems: 1000
          items: { $ref: '#/components/schemas/JobId' }
          description: Ids of this queue's jobs. A single one needs no list.
    SteeredJobs:
      type: object
      required: [queue, done, unknown, notKnown]
      properties:
        queue: { type: string }
        done: { type: integer, minimum: 0, description: The jobs that were changed. }
        unknown:
          type: array
          items: { type: string }
          description: The ids of no job; for `run`, of no delayed job; for `free`, of no running one.
        notKnown:
          type: array
          items: { type: string }
          description: Members that could not be asked, and may have these jobs.
    PurgeRequest:
      type: object
      additionalProperties: false
      properties:
        states:
          type: array
          minItems: 1
          items: { type: string, enum: [waiting, delayed, running] }
          description: Which jobs; by default all three. A single state needs no list.
        cutoff:
          type: string
          format: date-time
          description: Jobs that were added later stay; by default now. A time in the future gets 400.
    PurgedJobs:
      type: object
      required: [queue, deleted, more, cutoff, notKnown]
      properties:
        queue: { type: string }
        deleted: { type: integer, minimum: 0 }
        more: { type: boolean, description: 'True if 10 s were not enough: repeat the request with this `cutoff`.' }
        cutoff: { type: string, format: date-time, description: Jobs that were added later have stayed. }
        notKnown:
          type: array
          items: { type: string }
          description: Members that could not be asked. A job that only they have stays.
    QueueSettings:
      type: object
      description: A setting that is not made is absent.
      required: [paused]
      properties:
        lease: { type: string, description: For workers that name none. }
        delay: { type: string }
        ttl: { type: string }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        backoff: { type: string }
        sqsWait: { type: string, description: How long a poll through SQS waits that names no time. }
        maxWait: { type: string, description: How long a job may be due or run before that is a fault. }
        deadLetterQueue: { type: string, description: The queue to which dead letters move. The `RedrivePolicy` of SQS sets it. }
        paused: { type: boolean, description: Whether workers get no jobs. }
        copies: { type: integer, minimum: 1, maximum: 2, description: 'After a change, the disks that have it.' }
        notKnown:
          type: array
          items: { type: string }
          description: Members that could not be asked, and may use other settings. Absent within a queue.
        defaults: { $ref: '#/components/schemas/QueueDefaults' }
    QueueDefaults:
      type: object
      description: What the node uses for a setting that is absent. It is left out within a queue.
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
      description: The values have the ranges of a lease and of a job's options.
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
          description: Tokens that leases of this queue have returned. A single one needs no list.
        error: { type: string, description: 'Why the attempt has failed. The first 1,024 bytes are kept.' }
        retry: { type: boolean, default: true, description: 'With false, the jobs become dead letters at once.' }
    AddedJobs:
      type: object
      required: [queue, ids, copies]
      properties:
        queue: { type: string }
        ids:
          type: array
          items: { $ref: '#/components/schemas/JobId' }
          description: One for each job, in their order.
        copies:
          type: integer
          minimum: 1
          maximum: 2
          description: The disks that have every job; 1 if no second holder could be reached.
    LeasedJobs:
      type: object
      required: [queue, jobs]
      properties:
        queue: { type: string }
        leaseSeconds: { type: number, description: How long the leases last; absent without jobs. }
        jobs: { type: array, items: { $ref: '#/components/schemas/LeasedJob' } }
    LeasedJob:
      type: object
      required: [id, token, attempt, attempts, bytes, base64]
      properties:
        id: { $ref: '#/components/schemas/JobId' }
        token: { type: string, description: 'Names this lease in `ack`, `extend` and `release`.' }
        attempt: { type: integer, minimum: 1, description: 1 for the first attempt. }
        attempts: { $ref: '#/components/schemas/JobAttempts' }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        json: { description: 'The payload, if it is JSON with at most 24 levels.' }
        attributes: { $ref: '#/components/schemas/JobAttributes' }
        addedAt: { type: string, format: date-time, description: Absent for a job of 0.5.0. }
    JobTokens:
      type: object
      required: [tokens]
      additionalProperties: false
      properties:
        tokens:
          type: array
          maxItems: 1000
          items: { type: string }
          description: Tokens that leases of this queue have returned. A single one needs no list.
    JobTokensResult:
      type: object
      required: [done, expired]
      properties:
        done:
          type: integer
          minimum: 0
          description: The tokens whose job was finished, or whose lease was extended or ended.
        expired:
          type: array
          items: { type: string }
          description: The tokens whose lease was over.
    DeadJobs:
      type: object
      required: [queue, jobs, dead, notKnown]
      properties:
        queue: { type: string }
        jobs: { type: array, items: { $ref: '#/components/schemas/DeadJob' } }
        dead:
          type: integer
          minimum: 0
          description: All dead letters of the queue.
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more jobs, and are away or did not answer.
    DeadJob:
      type: object
      required: [id, reason, attempts, diedAt, bytes, base64, failures]
      properties:
        id: { $ref: '#/components/schemas/JobId' }
        reason: { type: string, enum: [attempts, ttl], description: 'What has run out; `attempts` also for a job without a good copy.' }
        attempts: { type: integer, minimum: 0, description: How often the job was leased. }
        diedAt: { type: string, format: date-time }
        bytes: { type: integer, minimum: 0, description: The size of the payload. }
        text: { type: string, description: 'The payload, if it is UTF-8.' }
        base64: { type: string, contentEncoding: base64, description: The payload. }
        givenUp: { type: boolean, description: 'True if a worker has ended the attempts with `"retry":false`.' }
        damaged: { type: boolean, description: 'True if the payload is left out, because it has failed its check.' }
        addedAt: { type: string, format: date-time, description: Absent for a job of 0.5.0. }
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
          description: Ids of this queue's jobs. A single one needs no list.
        all:
          type: boolean
          description: >-
            True for all dead letters. Such a request works for 10 s at most; if its response has
            `after`, repeat it with that field.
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
          description: The given ids that name no dead letter.
        left:
          type: integer
          minimum: 0
          description: The dead letters that the queue still has.
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more dead letters, and are away, did not answer or are moving jobs.
        after: { $ref: '#/components/schemas/JobId' }
    JobQueue:
      type: object
      required: [name, waiting, running, delayed, dead, failing, workers, holders, onOneDisk, bytes]
      properties:
        name: { type: string }
        waiting:
          type: integer
          minimum: 0
          description: Jobs that a worker could have now.
        running:
          type: integer
          minimum: 0
          description: Jobs that a worker has.
        delayed:
          type: integer
          minimum: 0
          description: Jobs whose delay, or whose pause after a failure, is not over.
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
          description: How long the first waiting job has been due; absent if no job waits.
        workers:
          type: integer
          minimum: 0
          description: Those that wait or have a lease, or did so in the last seconds.
        holders:
          type: array
          items: { type: string }
          description: The members that store the queue; the first serves it.
        onOneDisk:
          type: integer
          minimum: 0
          description: >-
            Jobs and dead letters that only one reachable member is known to have. A member that has
            restarted must confirm its copies again; while both holders do, a job counts twice.
        bytes:
          type: integer
          format: int64
          minimum: 0
          description: What counts towards `limitBytes`.
        limitBytes:
          type: integer
          format: int64
          minimum: 0
          description: The `--queue-bytes` of the first holder; absent if it is not known.
        damaged:
          type: integer
          minimum: 1
          description: Copies of jobs that have failed their check and are not repaired; absent without any.
        lastError:
          type: string
          description: The latest error of a failing or dead job. It needs the permission `read`.
        settings: { $ref: '#/components/schemas/QueueSettings' }
        notKnown:
          type: array
          items: { type: string }
          description: As in `GET /queues`, which has it once for all queues.
    QueueList:
      type: object
      required: [queues, notKnown]
      properties:
        queues: { type: array, items: { $ref: '#/components/schemas/JobQueue' } }
        notKnown:
          type: array
          items: { type: string }
          description: Members that may have more jobs, and are away, did not answer or are moving jobs.
    Holding:
      type: object
      required: [holding, jobs, onlyHere]
      properties:
        holding: { type: boolean, description: Whether the node holds queues. }
        jobs:
          type: integer
          minimum: 0
          description: The jobs and dead letters on this node's disk.
        onlyHere:
          type: integer
          minimum: 0
          description: Those of them that no other reachable member has, unless it is drained too.
        wasHolding:
          type: boolean
          description: After a resume, whether the node held queues before, so that nothing changed.
    Stranded:
      type: object
      required: [inbox, deadLetters, outbox]
      properties:
        inbox:
          type: integer
          minimum: 0
          description: Messages that wait for a reader.
        deadLetters: { type: integer, minimum: 0 }
        outbox:
          type: integer
          minimum: 0
          description: Copies of durable messages that wait for their recipient.
        jobs:
          type: integer
          minimum: 0
          description: Jobs of queues that no other member has, or could take.
        jobsAtDrained:
          type: integer
          minimum: 1
          description: Further jobs, whose only other copy is at a drained member. Absent without any.
        queueSettings:
          type: array
          items: { type: string }
          description: The queues whose settings no other holder can take. Absent without any.

    ForgetPreview:
      type: object
      required: [name, listed, outboxes, notKnown]
      properties:
        name: { type: string }
        listed: { type: boolean, description: Whether this node lists the member. }
        outboxes:
          type: array
          description: The nodes at which durable messages wait for the member, sorted by name.
          items: { $ref: '#/components/schemas/ForgetPreviewOutbox' }
        notKnown:
          type: array
          description: The nodes that have not told what waits there.
          items: { type: string }
        mayHaveJobs:
          type: boolean
          description: Whether the member has died or stopped without handing its jobs over.
        undone:
          type: array
          description: Where the member stays, such as in Consul's WAN pool, a sentence each.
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
          description: Messages that follow their key, and go on waiting for another owner.

    ConsumerPreview:
      type: object
      required: [name, discarded, leased, kept, repeated, inUse]
      properties:
        name: { type: string }
        discarded:
          type: integer
          minimum: 0
          description: Messages that it has not acknowledged, and that would not be kept for it.
        leased:
          type: integer
          minimum: 0
          description: Those of them that it has taken; a running worker gets only the others.
        kept:
          type: integer
          minimum: 0
          description: Durable messages that no reader has fetched, and that would go on waiting.
        repeated:
          type: integer
          minimum: 0
          description: Stored messages that it has passed, and that a later consumer of its name would get.
        inUse:
          type: boolean
          description: Whether a worker runs under this name; that worker would repeat nothing.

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
          description: The selected letters that are still dead letters.
        through: { type: integer, format: int64, minimum: 0, description: The highest selected number. }

    OutboxRecipient:
      type: object
      required: [name, messages, bytes, ageSeconds, expiresAt, reason]
      properties:
        name: { type: string }
        messages: { type: integer, minimum: 1 }
        bytes:
          type: integer
          minimum: 0
          description: The payloads, the names, and 64 bytes for each message.
        ageSeconds:
          type: integer
          minimum: 0
          description: How long the oldest message has waited.
        expiresAt:
          type: string
          format: date-time
          description: When the `ttl` of the oldest message ends; the year 9999 if it has none.
        reason: { $ref: '#/components/schemas/OutboxReason' }

    OutboxReason:
      type: string
      description: >-
        Why durable messages wait. `sending`: they are on their way. `member-away`: the member is
        dead or has left. `inbox-full`: its inbox is full of messages that wait for their reader.
        `unread`: it has no data directory, and confirms them only when they are read.
        `not-confirmed`: it counts as alive, but cannot be reached or cannot store them. Later
        versions may add reasons.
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
          description: One more than the number for the next `after`.
        oldest:
          type: integer
          format: int64
          minimum: 1
          description: >-
            The number of the oldest message in the inbox, or of the next one if the inbox is empty.
        gap: { type: boolean, description: Whether requested messages are no longer there. }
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
          description: True if the gap stands for user events that may never have reached this node.
        from: { type: string, description: 'The member that has sent these, if that is known.' }
    BroadcastRequest:
      type: object
      description: 'Exactly one payload: `key` with `value`, `text`, `json` or `base64`.'
      additionalProperties: false
      properties:
        key:
          type: string
          description: 'The payload is `{"key":…,"value":…}`, in Go''s formatting.'
        value:
          type: integer
          format: int64
          minimum: 0
          description: 'With `key`: only digits, up to 2^64-1.'
        text: { type: string, description: The payload is this text in UTF-8. }
        json:
          description: >-
            The payload is this value, without white space. Null counts as missing if there is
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
      description: A ULID. In a durable batch, a dot and the number of the line follow.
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
            The table from which the verdict follows. It has up to 50 rows of each subject, the
            worst first, and one more that stands for the rest.
          items: { $ref: '#/components/schemas/HealthPromise' }
        at: { type: string, format: date-time }
        traffic:
          type: object
          description: The requests of the last minute, as in `GET /traffic`. Missing without sites.
          required: [sites, omitted, notKnown]
          properties:
            sites:
              type: array
              description: Up to 20, the worst first.
              items: { $ref: '#/components/schemas/SiteTraffic' }
            omitted: { type: integer, description: How many more sites there are. }
            notKnown:
              type: array
              description: The gateways whose requests are missing.
              items: { type: string }
        node:
          type: object
          description: The node that responds.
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
            Whose findings the answer has, among the members that are alive. Missing with `local`,
            and from an observer.
          required: [current, older, missing, unable]
          properties:
            current:
              type: integer
              description: How many members' findings are current, this node's too.
            older:
              type: array
              description: The members with the finding `member-too-old`.
              items: { type: string }
            missing:
              type: array
              description: The members whose findings are old or missing.
              items: { type: string }
            unable:
              type: integer
              description: How many members report no findings, such as other programs.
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
        `wrong`: a promise is broken, and an error or a warning says why. `unknown`: something is
        recovering, or could not be checked. `well`: every promise was seen to hold.
      enum: [well, wrong, unknown]
    HealthPromise:
      type: object
      description: One thing that `well` stands for, and what was seen of it.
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
            The host, the service, the queue or the stopped member. Missing if the row is about all
            of its subject.
        state:
          type: string
          description: >-
            `kept`: what is wanted was seen. `recovering`: it does not hold, and that is no warning
            yet. `broken`: an error or a warning says why it does not hold.
          enum: [kept, unknown, recovering, broken]
        wanted: { type: string, description: 'What must hold, in a sentence.' }
        seen: { type: string, description: 'What was seen, in a sentence.' }
        ageSeconds:
          type: number
          format: double
          minimum: 0
          description: How old that knowledge is.
        findings:
          type: array
          description: The codes of the errors and warnings that break the promise.
          items: { type: string }
        count:
          type: integer
          description: The number of rows for which this one stands in a long table.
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
          description: 'The members, if the problem lies between two, or concerns a group.'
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
          description: The other members that have found it; missing if only this node has.
          items: { type: string }
        reportedAt:
          type: string
          format: date-time
          description: When another member told these words; missing if they are this node's.
        omitted:
          type: integer
          description: The further findings of this kind that the response leaves out, if any.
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
            The table from which the verdict follows. It has up to 50 rows of each subject, the
            worst first, and one more that stands for the rest.
          items: { $ref: '#/components/schemas/HealthPromise' }
        at: { type: string, format: date-time }
        asked:
          type: integer
          minimum: 1
          description: 'The number of members that were asked, this node included.'
        answered: { type: integer, minimum: 1 }
        silent:
          type: array
          description: Members that did not answer.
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
          description: Pairs of living members that were tested in one direction at least.
        pairs:
          type: integer
          format: int64
          minimum: 0
          description: All pairs of living members.
        findings:
          type: array
          items: { $ref: '#/components/schemas/Finding' }
        links:
          type: array
          description: 'The tested links, with `links=true`.'
          items: { $ref: '#/components/schemas/TestedLink' }
    TestedLink:
      type: object
      description: What one member has measured when it tested its link to another.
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
          description: 'The shortest round trip over UDP or over TCP, whichever is longer.'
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
        tls: { type: boolean, description: True if this API uses TLS; otherwise missing. }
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
          description: The addresses of `--observe`; missing at a member.
          items: { type: string }
        permissions:
          type: array
          description: What the client may do, by its token, certificate or local user.
          items: { type: string, enum: [read, send, operate] }
        counters:
          type: object
          description: >-
            Counters by name. They only grow. Names that begin with `http-` belong to the API, and
            those with `proxy-` to the proxy. These count what a limit of the API has refused or
            ended: `http-connections-refused`, `http-connections-refused-for-address`,
            `http-timeouts`, `http-idle-timeouts`, `http-write-stalls`, `http-bodies-cut-off`,
            `http-connections-cut-for-memory`,
            `http-pipelines-held`, `http-faults-REASON`.
          additionalProperties: { type: integer, format: int64, minimum: 0 }
        queues:
          type: object
          description: The present lengths of the queues, by name.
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
            `[name/]host[:port]`. The default port is the node's own. A single address needs no
            list.
        key:
          type: string
          contentEncoding: base64
          description: The cluster's key, which an invitation has before its `@`.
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
        error: { type: string, description: 'The error, for people.' }
    Owner:
      type: object
      required: [key, owner, self, candidates, version, member]
      properties:
        key: { type: string }
        owner: { type: string, description: The member's name. }
        self: { type: boolean, description: Whether the owner is the node that responds. }
        candidates:
          type: integer
          minimum: 1
          description: >-
            The number of members that could own the key: those that are alive or suspect and have
            the tags; with `service`, the healthy instances among them.
        version:
          type: integer
          format: int64
          minimum: 0
          description: The version of the member list that was used.
        member: { $ref: '#/components/schemas/Member' }
        owners:
          type: array
          description: 'With `count`: the owner, then the members that would follow it.'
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
        id: { type: string, description: 'With `use`: the name of the key.' }
    Keys:
      type: object
      required: [keys, saved]
      properties:
        keys: { $ref: '#/components/schemas/Keyring' }
        saved: { type: boolean, description: Whether changes survive a restart. }
        file:
          type: string
          description: >-
            The file on the node's machine that has its keys, which `pingctl invite` reads. Missing
            if no file has them.
    Keyring:
      type: array
      description: The keys, the primary first.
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
                  `done`. `failed`: the member has not done it, and `reason` says why. `silent`: it
                  did not answer in time, and may have done it. `unable`: its keys cannot be changed
                  from here. Later versions may add more.
              keys: { $ref: '#/components/schemas/Keyring' }
              saved:
                type: boolean
                description: Whether the member keeps its keys after a restart. Serf agents do not say.
              reason:
                type: string
                description: 'The reason for a failure, or a remark, in a sentence.'
        dead:
          type: array
          description: Dead members. If they come back, they still have their old keys.
          items: { type: string }
        left:
          type: array
          description: The same for members that have left, as each does when it is stopped.
          items: { type: string }
        undone:
          type: array
          description: >-
            What a change from this node does not change, such as Consul's WAN pool, a sentence
            each. `GET` has it too, so a client can ask beforehand.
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
          description: How many of these bytes the tag `pingd` takes.
        left:
          type: integer
          minimum: 0
          description: By how many bytes the tags can grow; the tag of services gives way to them.
        limit: { type: integer, const: 512 }
        told:
          type: boolean
          description: 'After a change: whether the cluster was told within `timeout`.'
    Health:
      type: object
      required: [status]
      properties:
        status: { type: string, enum: [ok, unavailable] }
        reason: { type: string, description: 'Why the node is not healthy, for people.' }
    Problem:
      type: object
      description: RFC 9457.
      required: [type, title, status, detail, code, retryable]
      properties:
        type: { type: string, const: about:blank }
        title: { type: string, description: The standard phrase for the status. }
        status: { type: integer, minimum: 400, maximum: 599 }
        detail: { type: string, description: 'What is wrong with this request, for people.' }
        code:
          type: string
          description: The error for programs. It never changes.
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
            True if you can repeat the same request later and nothing is done twice: nothing was
            done, or the method is idempotent.
        field: { type: string, description: The field or parameter that is invalid. }
        line: { type: integer, minimum: 1, description: The line of a batch that is refused. }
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
          description: How many bytes of the limit the present metadata leaves free.
        members:
          type: array
          items: { type: string }
          description: The names that were refused.
        id: { $ref: '#/components/schemas/MessageID' }
        results:
          type: array
          items: { $ref: '#/components/schemas/RecipientResult' }
        messages:
          type: integer
          minimum: 0
          description: >-
            How many messages a batch has. With `idempotency-key-reused`, the messages or jobs that
            were sent with the key.
        addresses:
          type: array
          items: { $ref: '#/components/schemas/AddressResult' }
          description: 'With `join-failed`: the result for each address.'
