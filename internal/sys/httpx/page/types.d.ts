// The JSON of package play, which documents the fields, and what the page adds to it. Only tsc reads this file.

interface Action {
  step?: number;
  do: string;
  server?: number;
  value?: string;
  from?: number;
  to?: number;
  groups?: number[][];
  factor?: number;
  message?: number;
}

interface Setup {
  seed: number;
  servers: number;
  break?: string;
  actions?: Action[];
  simulator?: object;
}

interface Vote { instance: number; ballot: string; value: string; durable: boolean }

interface Server {
  id: number;
  name: string;
  kind: string;
  up: boolean;
  paused: boolean;
  role: string;
  promised: string;
  durable: number;
  written: number;
  votes: Vote[];
  decided: string[];
  first: number;
  applied: number;
  wants: string[] | null;
  member: boolean;
  disk: string;
}

interface Message {
  id: number;
  from: number;
  to: number;
  type: string;
  ballot: string;
  instance: number;
  text: string;
  value?: string;
  reports?: boolean;
  fields: string;
  arrives: number;
  lost: boolean;
}

interface Quorum { kind: 'voted' | 'possible' | 'promised'; servers: number[]; ballot: string; value?: string }
interface Choice { leader: number; reports: (Vote & { server: number })[]; must: string }
interface Focus { instance: number; quorums: Quorum[]; choice?: Choice }
interface Violation { text: string; servers: number[]; values: string[]; instance: number }

interface Frame {
  step: number;
  at: number;
  server: number;
  kind: string;
  text: string;
  rule: number;
  sent?: Message[];
  arrived?: number[];
  dropped?: number[];
  servers?: Server[];
  cuts: [number, number][] | null;
  timers: Record<number, number>;
  values: { value: string; state: 'submitted' | 'decided' | 'confirmed' | 'unknown' }[] | null;
  violation: Violation | null;
  focus: Focus;
  note?: string;
  cause?: boolean;
}

interface Note { step: number; text: string }
interface Scene { name: string; title: string; text: string; setup: Setup; from: number; steps: number; notes: Note[] }
interface Rule { number: number; title: string; text: string }
interface Breakable { name: string; rule: number; title: string; text: string }

/** The results of the functions of play.Player. */
interface Results {
  open: { frames: Frame[]; rules: Rule[]; breaks: Breakable[]; scenes: Scene[] };
  step: { frames: Frame[]; end: string };
  act: { frames: Frame[] };
  find: { tried: number; setup?: Setup };
}

/** A message with the times at which the page shows it leave and arrive. */
interface Flight extends Message { start: number; end: number | null }

/** The whole cluster after a step. */
interface State extends Omit<Frame, 'servers'> {
  servers: Map<number, Server>;
  flying: Flight[];
  palette: Palette;
  /** When a player of normal speed reaches the step, in seconds. */
  shown: number;
  /** How long the move from the step before takes without the time to read, in seconds. */
  motion: number;
  nextTimers?: Record<number, number>;
}

interface Point { x: number; y: number }
interface Size { width: number; height: number }
/** A rectangle on the stage, by its centre. */
interface Box extends Point, Size {}

// What internal/lab/play/wasm, paxos.wasm.js and wasm_exec.js define.
declare var paxos: Record<keyof Results, (argument: string) => string>;
declare var paxosReady: (value?: unknown) => void;
declare var paxosWasm: string;
declare class Go {
  importObject: WebAssembly.Imports;
  run(instance: WebAssembly.Instance): Promise<void>;
}

interface Uint8ArrayConstructor {
  /** Older browsers lack it. */
  fromBase64?(text: string): Uint8Array<ArrayBuffer>;
}
