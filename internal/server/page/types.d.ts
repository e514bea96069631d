// What page.js uses of GET /v1/status; see docs/openapi.yaml. Only tsc reads this file.

// The server puts base.js before page.js and append.js.
// oxlint-disable-next-line triple-slash-reference -- it is not a module, so it cannot be imported
/// <reference path="../../sys/httpx/page/base.js" />

interface Member { id: number; address: string; voter: boolean; kind?: string }

interface Peer {
  id: number;
  connected: boolean;
  applied?: number;
  bad?: boolean;
  low?: boolean;
  round_trip_ms: number;
  queued_bytes?: number;
  backlog_bytes?: number;
  wrong_token?: boolean;
}

interface Status {
  id: number;
  address: string;
  version: string;
  uptime_ms: number;
  stale_ms: number;
  leader: number;
  leads: boolean;
  ballot: string;
  first: number;
  length: number;
  decided: number;
  applied: number;
  log_bytes: number;
  database_bytes: number;
  free_bytes: number;
  condition?: string;
  problem?: string;
  catch_up?: { percent: number; left_ms: number };
  full?: boolean;
  removed?: boolean;
  read_only?: boolean;
  only_copy?: boolean;
  members: Member[];
  peers: Peer[];
  retention: { max_bytes?: number; max_entries?: number; max_age_seconds?: number };
  integrity: { problem?: string; needs_operator?: boolean };
}
