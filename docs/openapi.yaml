# Clients are generated from this file. Generators turn oneOf into unions or wrapper classes, so fields
# that exclude each other are optional fields of one object, with a rule that only validators read.
openapi: 3.1.0
info:
  title: Paxos list server
  version: "1"
  summary: A linearizable replicated list over HTTP.
  description: >
    An append-only list, replicated over several servers. Any server takes any request. An entry is any JSON value.
    docs/reference/http-api.md explains it, with examples.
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
      parameters:
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: 32 hexadecimal digits.
          headers: &clusterHeaders
            Paxos-Cluster: {$ref: "#/components/headers/Cluster"}
            Paxos-Founding: {$ref: "#/components/headers/Founding"}
          content: {application/json: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /proposer/client-request:
    post:
      operationId: clientRequest
      summary: Append one integer and get the retained list up to it. Each request is a new append, whatever its ids.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [client_id, command_id, payload]
              properties:
                client_id: {type: integer, format: int64}
                command_id: {type: integer, format: int64}
                payload: {type: integer, format: int64, description: "the server also takes longer integers, of up to 16384 digits"}
      responses:
        "200":
          description: The retained list up to and including the value; empty if a trim has passed the value.
          headers: *clusterHeaders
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
        The body has either value or values.
        With client and seq (of the first value; the others follow) each value is appended once, however often the request is
        repeated, and in the order of seq. 409 conflict if a seq was used for another value.
        A seq that leaves a gap gets 409 out_of_turn after 1 s.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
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
                client: {type: integer, format: int64, minimum: 1}
                seq: {type: integer, format: int64, minimum: 1}
                atomic: {type: boolean, description: "append all values at consecutive indexes, or none"}
                if_length: {type: integer, format: int64, minimum: 0, description: "append only if the list has this length, else 412 condition_failed; implies atomic"}
              if: {required: [value]}
              then: {not: {required: [values]}}
              else: {required: [values]}
              dependentRequired:
                client: [seq]
                seq: [client]
              dependentSchemas:
                if_length: {properties: {atomic: {type: boolean, const: true}}}
      responses:
        "200":
          description: Where the values stand. The instance is 0 where they were appended by an earlier request.
          headers: *clusterHeaders
          content:
            application/json:
              schema:
                type: object
                required: [instance]
                properties:
                  index: {type: integer, format: int64, description: if the request had value}
                  indexes: {type: array, items: {type: integer, format: int64}, description: if the request had values}
                  instance: {type: integer, format: int64, description: the highest of the values}
                if: {required: [index]}
                then: {not: {required: [indexes]}}
                else: {required: [indexes]}
        default: {$ref: "#/components/responses/Failure"}
    get:
      operationId: list
      summary: A part of the list, or entries by their indexes.
      description: Parts are streamed; from, limit and format do not stand together with at.
      parameters:
        - {name: from, in: query, description: "the first retained index by default, and for the word first; below it: 410 trimmed", schema: {type: integer, format: int64, minimum: 0}}
        - {name: limit, in: query, description: no limit by default, schema: {type: integer, format: int64, minimum: 0}}
        - {name: at, in: query, description: "1 to 1024 indexes, with commas between", schema: {type: string}}
        - {name: format, in: query, description: "json by default, or from the header Accept", schema: {type: string, enum: [json, ndjson]}}
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: Values from an index on; or with at, those that were named. An index from length on gets null, which then is not a value.
          headers: &readHeaders
            Paxos-Cluster: {$ref: "#/components/headers/Cluster"}
            Paxos-Founding: {$ref: "#/components/headers/Founding"}
            Paxos-Applied: {description: the last instance that the answer reflects, schema: {type: integer, format: int64}}
            Paxos-Length: {description: entries of the list, schema: {type: integer, format: int64}}
            Paxos-First: {description: the index of the first retained value, schema: {type: integer, format: int64}}
            Paxos-From: {description: "of a part of the list, the index at which it begins", schema: {type: integer, format: int64}}
            Paxos-Consistency: {schema: {type: string, enum: [linearizable, local]}}
            Paxos-Stale-Ms: {description: "of a local read, an upper bound on its age; -1: the server has not caught up yet", schema: {type: integer, format: int64}}
          content:
            application/json:
              schema:
                type: object
                required: [values, length, applied, first]
                properties:
                  first: {$ref: "#/components/schemas/First"}
                  from: {type: integer, format: int64}
                  values:
                    type: array
                    items: {$ref: "#/components/schemas/Value"}
                  next: {type: integer, format: int64, description: the index after the last value}
                  length: {type: integer, format: int64}
                  applied: {type: integer, format: int64}
            application/x-ndjson:
              schema: {type: string, description: one value a line}
        default: {$ref: "#/components/responses/Failure"}

  /v1/values:
    post:
      operationId: appendPlain
      summary: Append plain values in their order, as log shippers send them.
      description: >
        The body is UTF-8, has up to 12 MiB after decompression, and is checked before anything is appended.
        It is appended in parts, each with the whole timeout. After an unknown outcome, its first values
        may be in the list, and a retry appends them again. A busy server answers 503, never 429.
      parameters:
        - {name: Content-Encoding, in: header, schema: {type: string, enum: [gzip, identity]}}
        - name: lenient
          in: query
          description: >
            What is kept as text if it cannot be a value, with invalid bytes escaped, and in several values if it is too long.
            If absent, a line of a body with several lines, unless it is broken JSON. If true, every line or element;
            a malformed body of application/json is still refused. If false, nothing.
          schema: {type: boolean}
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema: {description: "an array of values, or one value of another kind"}
          application/x-ndjson:
            schema: {type: string, description: a JSON value on each line that is not blank}
          application/jsonl:
            schema: {type: string, description: the same as application/x-ndjson}
          text/plain:
            schema: {type: string, description: each line becomes a string}
      responses:
        "200":
          description: All values are durable.
          headers: *clusterHeaders
          content:
            application/json:
              schema:
                type: object
                required: [count]
                properties:
                  count: {type: integer, format: int64, description: the number of values}
                  changed: {type: integer, format: int64, description: "the lines or elements that were kept as text; absent if 0, unless lenient is true"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/list/length:
    get:
      operationId: length
      summary: How many entries the list has.
      parameters:
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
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
                  length: {type: integer, format: int64}
                  applied: {type: integer, format: int64}
        default: {$ref: "#/components/responses/Failure"}

  /v1/list/{index}:
    get:
      operationId: entry
      summary: One entry.
      parameters:
        - {name: index, in: path, required: true, schema: {type: integer, format: int64, minimum: 0}}
        - $ref: "#/components/parameters/consistency"
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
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
                  index: {type: integer, format: int64}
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
        A standard EventSource gets those ids as events named position, with empty data.
        Without Last-Event-ID, a watch that has no from or has from=first waits like a linearizable read before it begins.
      parameters:
        - {name: from, in: query, description: "an index, or first for the first retained index; the end of the list by default", schema: {type: string, pattern: "^(first|[0-9]+)$"}}
        - {name: Last-Event-ID, in: header, description: "continues after this index; overrides from", schema: {type: string, pattern: "^(-1|[0-9]+)(@[0-9a-f]{16}([.][0-9a-f]{16})?)?$"}}
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: Events without end.
          headers:
            Paxos-Cluster: {$ref: "#/components/headers/Cluster"}
            Paxos-Founding: {$ref: "#/components/headers/Founding"}
            Paxos-From: {description: the index at which the watch begins, schema: {type: integer, format: int64}}
            Paxos-Alive-Ms: {description: the time between the comments of an idle watch, schema: {type: integer, format: int64}}
          content: {text/event-stream: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /v1/trim:
    post:
      operationId: trim
      summary: Drop the values before an index. It needs the admin token, if there is one.
      description: It can be repeated safely. 409 conflict if the index exceeds the length, or before the first trim if a member has a state machine, is too old, or has never run.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              required: [before]
              properties:
                before: {type: integer, format: int64, minimum: 0}
      responses:
        "200":
          description: The trim is decided.
          headers: *clusterHeaders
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
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200": {$ref: "#/components/responses/Retention"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: setRetention
      summary: Replace the whole policy. It needs the admin token, if there is one.
      description: >
        The response to a GET can be posted back: first is ignored, but must not be the only field.
        409 conflict before the first trim or policy if a member has a state machine, is too old, or has never run.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties: &retentionAndFirst
                max_bytes: {$ref: "#/components/schemas/Limit"}
                max_entries: {$ref: "#/components/schemas/Limit"}
                max_age_seconds: {$ref: "#/components/schemas/AgeLimit"}
                first: {$ref: "#/components/schemas/First"}
              dependentSchemas:
                first: {minProperties: 2}
      responses:
        "200": {$ref: "#/components/responses/Retention"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/sessions:
    post:
      operationId: openSession
      summary: Open a session, in which each value is appended once and in order.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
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
          headers: *clusterHeaders
          content:
            application/json:
              schema:
                type: object
                required: [client, window]
                properties:
                  client: {type: integer, format: int64, description: "below 2^53; requests also accept larger ids"}
                  window: {type: integer, format: int64}
        default: {$ref: "#/components/responses/Failure"}

  /v1/status:
    get:
      operationId: status
      summary: What the server knows of itself and its peers.
      parameters:
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: The status.
          headers: *clusterHeaders
          content:
            application/json:
              schema:
                type: object
                required: [id, address, version, leads, leader, ballot, decided, applied, trim, length, first, retention, sessions, waiting, log_bytes, database_bytes, free_bytes, full, removed, stale_ms, uptime_ms, members, peers, integrity]
                properties:
                  id: {type: integer, format: int64}
                  address: {type: string}
                  version: {type: string}
                  leads: {type: boolean}
                  leader: {type: integer, format: int64, description: "0: none is known"}
                  ballot: {type: string, description: the highest promised}
                  decided: {type: integer, format: int64}
                  applied: {type: integer, format: int64}
                  trim: {type: integer, format: int64}
                  length: {type: integer, format: int64}
                  first: {$ref: "#/components/schemas/First"}
                  retention: {$ref: "#/components/schemas/Retention"}
                  sessions: {type: integer, format: int64}
                  waiting: {type: integer, format: int64}
                  log_bytes: {type: integer, format: int64}
                  database_bytes: {type: integer, format: int64}
                  free_bytes: {type: integer, format: int64, description: "-1: not known"}
                  full: {type: boolean}
                  low: {type: boolean, description: "absent: false; true: the disk of this server is nearly full"}
                  changing: {type: boolean, description: "absent: false; true: a change of the voters is pending"}
                  only_copy: {type: boolean, description: "absent: false; true: losing the disk of this server may lose data"}
                  condition: {type: string, description: "ok, or why the server cannot do its part: see docs/servers/overview.md"}
                  problem: {type: string, description: "describes a condition other than ok, with the remedy"}
                  catch_up:
                    type: object
                    description: only while the server is far behind, and fetches what it lacks
                    required: [percent, left_ms]
                    properties:
                      percent: {type: integer, format: int64, minimum: 0, maximum: 99}
                      left_ms: {type: integer, format: int64, description: "an estimate of the time that is left; -1: the server does not gain on the others"}
                  read_only: {type: boolean, description: "absent: false; true: the request lacks the token that writes require"}
                  removed: {type: boolean, description: it is no longer a member}
                  stale_ms: {type: integer, format: int64, description: "an upper bound on the age of its list; -1: it has not caught up yet"}
                  uptime_ms: {type: integer, format: int64}
                  cluster_version: {type: integer, format: int64, description: the lowest version that a member can run}
                  versions:
                    type: array
                    description: of the members that have reported one
                    items:
                      type: object
                      required: [id, version, too_old]
                      properties:
                        id: {type: integer, format: int64}
                        version: {type: integer, format: int64, description: of its release}
                        too_old: {type: boolean, description: it cannot catch up until it is upgraded}
                  integrity:
                    type: object
                    required: [recovering, damaged, repairs, needs_operator]
                    properties:
                      recovering: {type: boolean, description: "it may have lost votes, and takes no part in elections"}
                      damaged: {type: integer, format: int64, description: parts of the store that wait for a repair}
                      repairs: {type: integer, format: int64, description: "in the life of the store, and its rebuilds"}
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
                        id: {type: integer, format: int64}
                        address: {type: string}
                        connected: {type: boolean}
                        queued_bytes: {type: integer, format: int64}
                        shed: {type: integer, format: int64}
                        round_trip_ms: {type: integer, format: int64, description: "grows while the peer is silent; absent: unknown, or under 1 ms"}
                        backlog_bytes: {type: integer, format: int64, description: "queued or in flight to the peer; absent: 0"}
                        bad: {type: boolean, description: "absent: false; true: not connected, or the round trip is 1 s or more"}
                        wrong_token: {type: boolean, description: "absent: false; true: one of the two servers refuses the other's token"}
                        applied: {type: integer, format: int64, description: "0: not known; only the leader knows it"}
                        low: {type: boolean, description: "its disk is nearly full; only the leader knows it"}
        default: {$ref: "#/components/responses/Failure"}

  /v1/members:
    get:
      operationId: members
      summary: The servers of the cluster.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200": {$ref: "#/components/responses/Members"}
        default: {$ref: "#/components/responses/Failure"}
    post:
      operationId: changeMembers
      summary: Add, remove, replace or promote a server. It needs the admin token, if there is one.
      description: The body has one of add, remove and promote. add may have replace or kind, and remove may have force.
      parameters:
        - $ref: "#/components/parameters/timeout"
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                add: {type: string, description: "host:port"}
                remove: {type: integer, format: int64, minimum: 1}
                replace: {type: integer, format: int64, minimum: 1}
                kind: {type: string, enum: [learner, witness]}
                promote: {type: integer, format: int64, minimum: 1}
                force: {type: boolean, description: "remove even if no majority of the remaining voters is reachable and up to date"}
              if: {required: [add]}
              then:
                allOf:
                  - not: {required: [remove]}
                  - not: {required: [promote]}
                  - not: {required: [replace, kind]}
              else:
                if: {required: [remove]}
                then: {not: {required: [promote]}}
                else: {required: [promote]}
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
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: A backup, in the format of docs/reference/recovery.md.
          headers: *readHeaders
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
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      requestBody:
        required: true
        content:
          application/json:
            schema:
              type: object
              additionalProperties: false
              properties:
                to: {type: integer, format: int64, minimum: 0, description: "0 or absent: anyone but the present leader"}
      responses:
        "200":
          description: The new leader.
          headers: *clusterHeaders
          content:
            application/json:
              schema:
                type: object
                required: [leader]
                properties:
                  leader: {type: integer, format: int64}
        default: {$ref: "#/components/responses/Failure"}

  /metrics:
    get:
      operationId: metrics
      summary: Metrics for Prometheus.
      parameters:
        - $ref: "#/components/parameters/cluster"
        - $ref: "#/components/parameters/founding"
      responses:
        "200":
          description: The text format of Prometheus.
          headers: *clusterHeaders
          content: {text/plain: {schema: {type: string}}}
        default: {$ref: "#/components/responses/Failure"}

  /healthz:
    get:
      operationId: health
      summary: 200 unless the server has failed, its event loop is stuck, or its disk hangs.
      security: []
      responses:
        "200": {$ref: "#/components/responses/OK"}
        default: {$ref: "#/components/responses/Failure"}

  /readyz:
    get:
      operationId: ready
      summary: 200 while the server can do its part, and serves the list.
      security: []
      responses:
        "200": {$ref: "#/components/responses/OK"}
        default: {$ref: "#/components/responses/Failure"}

  /peer:
    get:
      operationId: peer
      summary: Servers among themselves; an upgraded connection, no part of this API.
      responses:
        "101": {description: The connection is theirs.}
        "401": {description: The servers' token is missing or wrong.}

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
      schema: {type: string, enum: [linearizable, local], default: linearizable}
    cluster:
      name: Paxos-Cluster
      in: header
      description: The header of an earlier response. Another cluster refuses the request with 409 other_cluster.
      schema: {$ref: "#/components/schemas/ID"}
    founding:
      name: Paxos-Founding
      in: header
      description: Like Paxos-Cluster. A server that does not know its founding id yet answers 503.
      schema: {$ref: "#/components/schemas/ID"}
  headers:
    Cluster:
      description: The id of the cluster. Send it back with a request that continues this one. Some failures lack it.
      schema: {$ref: "#/components/schemas/ID"}
    Founding:
      description: An id that differs even between two clusters with one name; absent until the server knows it. Send it back, too.
      schema: {$ref: "#/components/schemas/ID"}
  schemas:
    ID:
      description: The id of a cluster or of its founding.
      type: string
      pattern: "^[0-9a-f]{16}$"
    Value: # without a type, because generators do not take a list of all types for any value
      description: Any JSON value, nested at most 100 deep; without white space at most 16384 bytes long, or what the servers allow with --max-value, up to 8 MiB.
    First:
      description: The index of the first retained value; the length if there is none.
      type: integer
      format: int64
    Limit:
      description: A value is trimmed as soon as one limit requires that. A limit that is absent or 0 is no limit.
      type: integer
      format: int64
      minimum: 0
    AgeLimit:
      description: A limit in seconds, up to 100 years.
      type: integer
      format: int64
      minimum: 0
      maximum: 3153600000
    Retention:
      description: The policy that trims the list.
      type: object
      properties:
        max_bytes: {$ref: "#/components/schemas/Limit"}
        max_entries: {$ref: "#/components/schemas/Limit"}
        max_age_seconds: {$ref: "#/components/schemas/AgeLimit"}
    Member:
      type: object
      required: [id, address, voter]
      properties:
        id: {type: integer, format: int64}
        address: {type: string}
        voter: {type: boolean, description: "false: it still catches up, or is a learner"}
        kind: {type: string, enum: [learner, witness], description: "absent: a full member"}
    Failure:
      type: object
      required: [error]
      properties:
        error:
          type: object
          required: [code, message, outcome]
          properties:
            code:
              type: string
              enum: [bad_request, unauthorized, forbidden, not_found, method_not_allowed, out_of_turn, conflict, other_cluster, session_expired, forgotten, trimmed, condition_failed, too_large, unsupported_media_type, busy, internal, timeout, unavailable, damaged, no_space]
            message: {type: string}
            first: {$ref: "#/components/schemas/First", description: only with the code trimmed}
            length: {type: integer, format: int64, description: "only with the code condition_failed: the length that the list had"}
            unsent: {type: boolean, description: "only with the code session_expired, and only if true: this attempt was not done"}
            outcome:
              type: string
              enum: [not_done, unknown, done]
              description: >
                not_done covers only this attempt: an earlier attempt of the same request may have been done.
                unknown means that it may have been done, may be later, or never.
  responses:
    OK:
      description: ok
      content: {text/plain: {schema: {type: string, const: "ok\n"}}}
    Retention:
      description: The policy, and where the list begins.
      headers: *clusterHeaders
      content:
        application/json:
          schema:
            type: object
            required: [max_bytes, max_entries, max_age_seconds, first]
            properties: *retentionAndFirst
    Members:
      description: The servers, and whether a change is in progress.
      headers: *clusterHeaders
      content:
        application/json:
          schema:
            type: object
            required: [members, changing, first, cluster]
            properties:
              members: {type: array, items: {$ref: "#/components/schemas/Member"}}
              changing: {type: boolean}
              first: {type: array, items: {$ref: "#/components/schemas/Member"}, description: the servers that the cluster began with}
              cluster: {$ref: "#/components/schemas/ID"}
    Failure:
      description: What went wrong, and whether the request was done.
      headers:
        Paxos-Cluster: {$ref: "#/components/headers/Cluster"}
        Paxos-Founding: {$ref: "#/components/headers/Founding"}
        Retry-After: {description: seconds; with 429 and 503, schema: {type: integer, format: int64}}
        Allow: {description: with 405, schema: {type: string}}
      content:
        application/json:
          schema: {$ref: "#/components/schemas/Failure"}
