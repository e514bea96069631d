openapi: 3.1.0
info:
  title: Paxos list server
  version: "1"
  summary: A linearizable replicated list over HTTP.
  description: >
    An append-only list, replicated over several servers. Any server takes any request. An entry is any JSON value.
    docs/http-api.md explains it, with examples.
servers:
  - url: http://127.0.0.1:5000
security:
  - {}
  - bearer: []

paths:
  /server_id:
    get:
      operationId: serverID
      summary: A string that is unique for this process.
      responses:
        "200":
          description: 32 hexadecimal digits.
          content: {application/json: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /proposer/client-request:
    post:
      operationId: clientRequest
      summary: Append one integer and get the retained list up to it. Each request is a new append, whatever its ids.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [client_id, command_id, payload]
              properties:
                client_id: {type: integer}
                command_id: {type: integer}
                payload: {type: integer}
      responses:
        "200":
          description: The retained list up to and including the value; empty if a trim has passed the value.
          content:
            application/json:
              schema:
                type: object
                required: [state]
                properties:
                  state: {type: array, items: {$ref: "#/components/schemas/Value"}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/list:
    post:
      operationId: append
      summary: Append one value, or up to 1024 in their order.
      description: >
        With client and seq (of the first value; the others follow) each value is appended once, however often the request is
        repeated, and in the order of seq. 409 conflict if a seq was used for another value.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                value: {$ref: "#/components/schemas/Value"}
                values: {type: array, minItems: 1, maxItems: 1024, items: {$ref: "#/components/schemas/Value"}}
                client: {type: integer, minimum: 1}
                seq: {type: integer, minimum: 1}
                atomic: {type: boolean, description: "append all values at consecutive indexes, or none"}
                if_length: {type: integer, minimum: 0, description: "append only if the list has this length, else 412 condition_failed; implies atomic"}
              oneOf:
                - required: [value]
                - required: [values]
              dependentRequired:
                client: [seq]
                seq: [client]
      responses:
        "200":
          description: Where the values stand. The instance is 0 where they were appended by an earlier request.
          content:
            application/json:
              schema:
                oneOf:
                  - type: object
                    required: [index, instance]
                    properties:
                      index: {type: integer}
                      instance: {type: integer}
                  - type: object
                    required: [indexes, instance]
                    properties:
                      indexes: {type: array, items: {type: integer}}
                      instance: {type: integer, description: the highest}
        default: {$ref: "#/components/responses/Failure"}
    get:
      operationId: list
      summary: A part of the list, or entries by their indexes.
      description: Parts are streamed; from, limit and format do not stand together with at.
      parameters:
        - {name: from, in: query, description: "the first retained index by default; below it: 410 trimmed", schema: {type: integer, minimum: 0}}
        - {name: limit, in: query, description: no limit by default, schema: {type: integer, minimum: 0}}
        - {name: at, in: query, description: "1 to 1024 indexes, with commas between", schema: {type: string}}
        - {name: format, in: query, description: "json by default, or from the header Accept", schema: {enum: [json, ndjson]}}
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: Values from an index on; or with at, those that were named. An index from length on gets null, which then is not a value.
          headers: &readHeaders
            Paxos-Applied: {description: the last instance that the answer reflects, schema: {type: integer}}
            Paxos-Length: {description: entries of the list, schema: {type: integer}}
            Paxos-First: {description: the index of the first retained value, schema: {type: integer}}
            Paxos-Consistency: {schema: {enum: [linearizable, local]}}
            Paxos-Stale-Ms: {description: "of a local read, an upper bound on its age; -1: the server has not caught up yet", schema: {type: integer}}
          content:
            application/json:
              schema:
                type: object
                required: [values, length, applied, first]
                properties:
                  first: {$ref: "#/components/schemas/First"}
                  from: {type: integer}
                  values:
                    type: array
                    items: {$ref: "#/components/schemas/Value"}
                  next: {type: integer, description: the index after the last value}
                  length: {type: integer}
                  applied: {type: integer}
            application/x-ndjson:
              schema: {type: string, description: one value a line}
        default: {$ref: "#/components/responses/Failure"}

  /v1/list/length:
    get:
      operationId: length
      summary: How many entries the list has.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The length.
          headers: *readHeaders
          content:
            application/json:
              schema:
                type: object
                required: [length, applied, first]
                properties:
                  first: {$ref: "#/components/schemas/First"}
                  length: {type: integer}
                  applied: {type: integer}
        default: {$ref: "#/components/responses/Failure"}

  /v1/list/{index}:
    get:
      operationId: entry
      summary: One entry.
      parameters:
        - {name: index, in: path, required: true, schema: {type: integer, minimum: 0}}
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: The entry.
          headers: *readHeaders
          content:
            application/json:
              schema:
                type: object
                required: [index, value]
                properties:
                  index: {type: integer}
                  value: {$ref: "#/components/schemas/Value"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/watch:
    get:
      operationId: watch
      summary: Follow the list, as server-sent events.
      description: >
        The id of an event is the index, its data the value. A comment every 2 s shows that the server is alive.
        If a trim overtakes the watch, the connection is broken off, and the next request gets 410 trimmed.
        A server that is out of date ends the watch, and the next request gets 503. An EventSource also gets
        ids without data, of the form INDEX@CLUSTER or INDEX@CLUSTER.FOUNDING, and an empty stream in place of 429 and 503.
      parameters:
        - {name: from, in: query, description: "the end of the list by default", schema: {type: integer, minimum: 0}}
        - {name: Last-Event-ID, in: header, description: "continues after this index; overrides from", schema: {type: string, pattern: "^(-1|[0-9]+)(@[0-9a-f]{16}([.][0-9a-f]{16})?)?$"}}
      responses:
        "200":
          description: Events without end.
          headers:
            Paxos-Alive-Ms: {description: the time between the comments of an idle watch, schema: {type: integer}}
          content: {text/event-stream: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/trim:
    post:
      operationId: trim
      summary: Drop the values before an index. It needs the admin token, if there is one.
      description: It can be repeated safely. 409 conflict if the index exceeds the length, or a member must be upgraded or holds the cluster at version 1.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [before]
              properties:
                before: {type: integer, minimum: 0}
      responses:
        "200":
          description: The trim is decided.
          content:
            application/json:
              schema:
                type: object
                required: [first]
                properties:
                  first: {$ref: "#/components/schemas/First"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/retention:
    get:
      operationId: retention
      summary: The policy that trims the list.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200": {$ref: "#/components/responses/Retention"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: setRetention
      summary: Replace the whole policy. It needs the admin token, if there is one.
      description: 409 conflict if a member must be upgraded or holds the cluster at version 1.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema: {$ref: "#/components/schemas/Retention", unevaluatedProperties: false}
      responses:
        "200": {$ref: "#/components/responses/Retention"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/sessions:
    post:
      operationId: openSession
      summary: Open a session, in which each value is appended once and in order.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                nonce: {type: string, pattern: "^[0-9a-fA-F]{32}$", description: the same nonce gets the same session while that lives}
      responses:
        "200":
          description: The session, and how many of its values may be in flight.
          content:
            application/json:
              schema:
                type: object
                required: [client, window]
                properties:
                  client: {type: integer}
                  window: {type: integer}
        default: {$ref: "#/components/responses/Failure"}

  /v1/status:
    get:
      operationId: status
      summary: What the server knows of itself and its peers.
      responses:
        "200":
          description: The status.
          content:
            application/json:
              schema:
                type: object
                required: [id, address, version, leads, leader, ballot, decided, applied, trim, length, first, retention, sessions, waiting, log_bytes, database_bytes, free_bytes, full, removed, stale_ms, uptime_ms, members, peers, integrity]
                properties:
                  id: {type: integer}
                  address: {type: string}
                  version: {type: string}
                  leads: {type: boolean}
                  leader: {type: integer, description: "0: none is known"}
                  ballot: {type: string, description: the highest promised}
                  decided: {type: integer}
                  applied: {type: integer}
                  trim: {type: integer}
                  length: {type: integer}
                  first: {$ref: "#/components/schemas/First"}
                  retention: {$ref: "#/components/schemas/Retention"}
                  sessions: {type: integer}
                  waiting: {type: integer}
                  log_bytes: {type: integer}
                  database_bytes: {type: integer}
                  free_bytes: {type: integer, description: "-1: not known"}
                  full: {type: boolean}
                  low: {type: boolean, description: "absent: false; true: the disk of this server is nearly full"}
                  only_copy: {type: boolean, description: "absent: false; true: losing the disk of this server may lose data"}
                  read_only: {type: boolean, description: "absent: false; true: the request had no token; writes require one"}
                  removed: {type: boolean, description: it is no longer a member}
                  stale_ms: {type: integer, description: "an upper bound on the age of its list; -1: it has not caught up yet"}
                  uptime_ms: {type: integer}
                  cluster_version: {type: integer, description: the lowest version that a member can run}
                  versions:
                    type: array
                    description: of the members that have reported one
                    items:
                      type: object
                      required: [id, version, too_old]
                      properties:
                        id: {type: integer}
                        version: {type: integer, description: of its release}
                        hold: {type: integer, description: "the lower version at which it holds the cluster; absent: none"}
                        too_old: {type: boolean, description: it cannot catch up until it is upgraded}
                  integrity:
                    type: object
                    required: [recovering, damaged, repairs, needs_operator]
                    properties:
                      recovering: {type: boolean, description: "it may have lost votes, and takes no part in elections"}
                      damaged: {type: integer, description: parts of the store that wait for a repair}
                      repairs: {type: integer, description: "in the life of the store, and its rebuilds"}
                      rebuilt_at: {type: string, format: date-time, description: when a rebuild last replaced the store}
                      scrubbed_at: {type: string, format: date-time, description: "the end of the scrubber's last full pass; absent: there was none"}
                      problem: {type: string, description: "what the server waits for, and the way out; absent: nothing"}
                      needs_operator: {type: boolean, description: the problem cannot end by itself}
                  members: {type: array, items: {$ref: "#/components/schemas/Member"}}
                  peers:
                    type: array
                    items:
                      type: object
                      required: [id, address, connected, queued_bytes, shed]
                      properties:
                        id: {type: integer}
                        address: {type: string}
                        connected: {type: boolean}
                        queued_bytes: {type: integer}
                        shed: {type: integer}
                        round_trip_ms: {type: integer, description: "grows while the peer is silent; absent: unknown, or under 1 ms"}
                        backlog_bytes: {type: integer, description: "queued or in flight to the peer; absent: 0"}
                        bad: {type: boolean, description: "absent: false; true: not connected, or the round trip is 1 s or more"}
                        applied: {type: integer, description: "0: not known; only the leader knows it"}
                        low: {type: boolean, description: "its disk is nearly full; only the leader knows it"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/members:
    get:
      operationId: members
      summary: The servers of the cluster.
      parameters:
        - $ref: "#/components/parameters/timeout"
      responses:
        "200": {$ref: "#/components/responses/Members"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: changeMembers
      summary: Add, remove, replace or promote a server. It needs the admin token, if there is one.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                add: {type: string, description: "host:port"}
                remove: {type: integer, minimum: 1}
                replace: {type: integer, minimum: 1}
                kind: {enum: [learner, witness]}
                promote: {type: integer, minimum: 1}
                force: {type: boolean, description: "remove even if no majority of the remaining voters is reachable and up to date"}
              oneOf:
                - required: [add]
                - required: [remove]
                - required: [promote]
              dependentRequired:
                replace: [add]
                kind: [add]
                force: [remove]
      responses:
        "200": {$ref: "#/components/responses/Members"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/backup:
    get:
      operationId: backup
      summary: The list of one moment, its sessions and members, as a file.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
      responses:
        "200":
          description: A backup, in the format of docs/recovery.md.
          content:
            application/octet-stream:
              schema: {type: string, format: binary}
        default: {$ref: "#/components/responses/Failure"}

  /v1/leader:
    post:
      operationId: moveLeader
      summary: Hand leadership to a server. It needs the admin token, if there is one.
      parameters:
        - $ref: "#/components/parameters/timeout"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                to: {type: integer, minimum: 0, description: "0 or absent: anyone but the present leader"}
      responses:
        "200":
          description: The new leader.
          content:
            application/json:
              schema:
                type: object
                required: [leader]
                properties:
                  leader: {type: integer}
        default: {$ref: "#/components/responses/Failure"}

  /metrics:
    get:
      operationId: metrics
      summary: Metrics for Prometheus.
      responses:
        "200":
          description: The text format of Prometheus.
          content: {text/plain: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /healthz:
    get:
      operationId: health
      summary: 200 unless the server has failed.
      security: []
      responses:
        "200": {$ref: "#/components/responses/OK"}
        default: {$ref: "#/components/responses/Failure"}

  /readyz:
    get:
      operationId: ready
      summary: 200 while the server knows a leader and keeps up with it.
      security: []
      responses:
        "200": {$ref: "#/components/responses/OK"}
        default: {$ref: "#/components/responses/Failure"}

  /peer:
    get:
      operationId: peer
      summary: Servers among themselves; an upgraded connection, no part of this API.
      security: []
      responses:
        "101": {description: The connection is theirs.}

components:
  securitySchemes:
    bearer: {type: http, scheme: bearer}
  parameters:
    timeout:
      name: timeout
      in: query
      description: How long to wait for the cluster, like 500ms or 10s (the default); at most 60s. The header Timeout has the same effect.
      schema: {type: string}
    consistency:
      name: consistency
      in: query
      description: linearizable holds all that was acknowledged before the request; local is what this server has.
      schema: {enum: [linearizable, local], default: linearizable}
  schemas:
    Value:
      description: Any JSON value, nested at most 100 deep; without white space at most 16384 bytes long, or what the servers allow with --max-value, up to 8 MiB.
      type: [object, array, number, string, boolean, "null"]
    First:
      description: The index of the first retained value; the length if there is none.
      type: integer
    Retention:
      description: A value is trimmed as soon as one limit requires that. A limit that is absent or 0 is no limit.
      type: object
      properties:
        max_bytes: {type: integer, minimum: 0}
        max_entries: {type: integer, minimum: 0}
        max_age_seconds: {type: integer, minimum: 0, maximum: 3153600000}
    Member:
      type: object
      required: [id, address, voter]
      properties:
        id: {type: integer}
        address: {type: string}
        voter: {type: boolean, description: "false: it still catches up, or is a learner"}
        kind: {enum: [learner, witness], description: "absent: a full member"}
    Failure:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message, outcome]
          properties:
            code:
              enum: [bad_request, unauthorized, forbidden, not_found, method_not_allowed, out_of_turn, conflict, other_cluster, session_expired, forgotten, trimmed, condition_failed, too_large, busy, internal, timeout, unavailable, damaged, no_space]
            message: {type: string}
            first: {$ref: "#/components/schemas/First", description: only with the code trimmed}
            length: {type: integer, description: "only with the code condition_failed: the length that the list had"}
            outcome:
              enum: [not_done, unknown, done]
              description: unknown means that it may have been done, may be later, or never.
  responses:
    OK:
      description: ok
      content: {text/plain: {schema: {const: "ok\n"}}}
    Retention:
      description: The policy, and where the list begins.
      content:
        application/json:
          schema:
            $ref: "#/components/schemas/Retention"
            required: [max_bytes, max_entries, max_age_seconds, first]
            properties:
              first: {$ref: "#/components/schemas/First"}
    Members:
      description: The servers, and whether a change is in progress.
      content:
        application/json:
          schema:
            type: object
            required: [members, changing, first, cluster]
            properties:
              members: {type: array, items: {$ref: "#/components/schemas/Member"}}
              changing: {type: boolean}
              first: {type: array, items: {$ref: "#/components/schemas/Member"}, description: the servers that the cluster began with}
              cluster: {type: string, pattern: "^[0-9a-f]{16}$"}
    Failure:
      description: What went wrong, and whether the request was done.
      headers:
        Retry-After: {description: seconds; with 429 and 503, schema: {type: integer}}
        Allow: {description: with 405, schema: {type: string}}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Failure"}
