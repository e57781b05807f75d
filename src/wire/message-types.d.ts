// Generated from proto/picket.proto by `npm run proto`. Do not edit.

/** A uint64. protobufjs encodes a number, and decodes it as a Long. */
export type WireNumber = number | { readonly low: number; readonly high: number };

/** A message to encode, in which every field can be omitted. */
export type Draft<T> = T extends string | number | boolean | Uint8Array | WireNumber | null | undefined
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Draft<Item>[]
    : { readonly [Field in keyof T]?: Draft<T[Field]> | undefined };

export interface Incarnation {
  readonly boot: Uint8Array;
  readonly count: number;
}

export interface Epoch {
  readonly number: WireNumber;
  readonly proposer: number;
  readonly incarnation: Incarnation | null;
}

export interface Member {
  readonly id: number;
  readonly incarnation: Incarnation | null;
}

export interface Heartbeat {
  readonly sender: number;
  readonly incarnation: Incarnation | null;
  readonly sequence: WireNumber;
  readonly link: number;
  readonly state: number;
  readonly view: Epoch | null;
  readonly highestEpoch: WireNumber;
  readonly configVersion: WireNumber;
  readonly echoes: readonly Echo[];
  readonly pausedMs: number;
  readonly ready: boolean;
  readonly failedSends: number;
  readonly carriers: readonly number[];
  readonly keys: readonly number[];
  readonly mtus: readonly number[];
  readonly padding: Uint8Array;
  readonly unstored: string;
  readonly toLeave: boolean;
  readonly version: string;
  readonly abilities: readonly number[];
  readonly wallMs: WireNumber;
  readonly feedsBmc: boolean;
  readonly lacksWitness: boolean;
  readonly blocked: readonly BlockedLink[];
  readonly firewall: string;
  readonly unfedLimitMs: number;
  readonly contained: boolean;
  readonly diskFull: boolean;
  readonly unwritable: boolean;
  readonly disksDown: boolean;
  readonly disksUp: readonly string[];
  readonly race: RaceTerms | null;
  readonly commit: string;
  readonly servesNothing: boolean;
}

export interface RaceTerms {
  readonly keepaliveMs: number;
  readonly warntimeMs: number;
  readonly deadtimeMs: number;
  readonly fastDeath: boolean;
  readonly fenceDelayMs: number | null;
  readonly asksPings: boolean;
  readonly twoNode: boolean;
}

export interface BlockedLink {
  readonly node: number;
  readonly link: number;
  readonly result: number;
  readonly udp: boolean;
}

export interface Echo {
  readonly node: number;
  readonly incarnation: Incarnation | null;
  readonly sequence: WireNumber;
  readonly up: boolean | null;
  readonly keptUs: number;
  readonly padded: WireNumber;
  readonly heardOn: number;
  readonly off: boolean;
  readonly bootOff: boolean;
  readonly earlierOff: boolean;
  readonly idle: boolean;
  readonly earlierIdle: boolean;
}

export interface Frame {
  readonly id: WireNumber;
  readonly reply: boolean;
  readonly sender: number;
  readonly from: Incarnation | null;
  readonly to: Incarnation | null;
  readonly hello: Hello | null;
  readonly propose: Propose | null;
  readonly accept: Accept | null;
  readonly install: Install | null;
  readonly installed: Installed | null;
  readonly activate: Activate | null;
  readonly replicate: Replicate | null;
  readonly replicated: Replicated | null;
  readonly perform: Perform | null;
  readonly performed: Performed | null;
  readonly report: Report | null;
  readonly done: Done | null;
  readonly refused: Refused | null;
  readonly forward: Forward | null;
  readonly forwarded: Forwarded | null;
  readonly confirm: Confirm | null;
  readonly restarting: Restarting | null;
  readonly configure: Configure | null;
  readonly fence: Fence | null;
  readonly fenced: Fenced | null;
  readonly silence: Silence | null;
  readonly silent: Silent | null;
  readonly body: 'hello' | 'propose' | 'accept' | 'install' | 'installed' | 'activate' | 'replicate' | 'replicated' | 'perform' | 'performed' | 'report' | 'done' | 'refused' | 'forward' | 'forwarded' | 'confirm' | 'restarting' | 'configure' | 'fence' | 'fenced' | 'silence' | 'silent' | undefined;
}

export interface Hello {
  readonly cluster: string;
  readonly version: string;
  readonly abilities: readonly number[];
}

export interface Record {
  readonly key: string;
  readonly epoch: Epoch | null;
  readonly version: WireNumber;
  readonly value: string;
}

export interface ServiceReport {
  readonly service: string;
  readonly state: string;
  readonly reason: string;
}

export interface Propose {
  readonly epoch: Epoch | null;
  readonly members: readonly Member[];
}

export interface Accept {
  readonly epoch: Epoch | null;
  readonly known: readonly Member[];
  readonly view: Epoch | null;
  readonly ledger: readonly Record[];
  readonly services: readonly ServiceReport[];
}

export interface Install {
  readonly epoch: Epoch | null;
  readonly members: readonly Member[];
  readonly ledger: readonly Record[];
}

export interface Installed {
  readonly epoch: Epoch | null;
}

export interface Activate {
  readonly epoch: Epoch | null;
}

export interface Replicate {
  readonly epoch: Epoch | null;
  readonly version: WireNumber;
  readonly changes: readonly Record[];
}

export interface Replicated {
  readonly epoch: Epoch | null;
  readonly version: WireNumber;
}

export interface Perform {
  readonly epoch: Epoch | null;
  readonly version: WireNumber;
  readonly service: string;
  readonly operation: string;
  readonly target: number;
}

export interface Performed {
  readonly epoch: Epoch | null;
  readonly ok: boolean;
  readonly reason: string;
  readonly state: string;
  readonly migrating: boolean;
  readonly movedAway: boolean;
  readonly stillRuns: boolean;
  readonly handover: string;
  readonly active: boolean;
  readonly partlyRuns: boolean;
  readonly unresponsive: boolean;
  readonly diskInUse: boolean;
  readonly pausedFor: number;
  readonly leftRunning: boolean;
}

export interface Report {
  readonly epoch: Epoch | null;
  readonly service: string;
  readonly resource: string;
  readonly reason: string;
  readonly runs: boolean;
  readonly partial: readonly Part[];
  readonly poweredOff: boolean;
}

export interface Part {
  readonly resource: string;
  readonly state: string;
  readonly reason: string;
}

export interface Done {
}

export interface Refused {
  readonly reason: string;
  readonly promised: WireNumber;
  readonly unable: boolean;
}

export interface Forward {
  readonly command: string;
  readonly argument: string;
}

export interface Forwarded {
  readonly result: string;
}

export interface Configure {
  readonly epoch: Epoch | null;
  readonly step: string;
  readonly argument: string;
}

export interface Fence {
  readonly epoch: Epoch | null;
  readonly version: WireNumber;
  readonly id: string;
  readonly node: number;
  readonly step: string;
  readonly action: string;
  readonly method: string;
}

export interface Fenced {
  readonly epoch: Epoch | null;
  readonly ok: boolean;
  readonly reason: string;
  readonly device: string;
  readonly method: string;
  readonly evidence: string;
  readonly verified: boolean;
  readonly powerOn: boolean;
  readonly agentMs: number;
  readonly shotMs: number;
}

export interface Confirm {
  readonly epoch: Epoch | null;
}

export interface Silence {
  readonly epoch: Epoch | null;
  readonly node: number;
}

export interface Silent {
  readonly epoch: Epoch | null;
  readonly ms: WireNumber;
}

export interface Restarting {
}

export interface WitnessRequest {
  readonly node: number;
  readonly incarnation: Incarnation | null;
  readonly sequence: WireNumber;
  readonly witness: Uint8Array;
  readonly epoch: Epoch | null;
  readonly members: readonly number[];
  readonly lease: number;
  readonly incarnations: readonly Member[];
  readonly vouched: readonly number[];
}

export interface WitnessAnswer {
  readonly node: number;
  readonly incarnation: Incarnation | null;
  readonly sequence: WireNumber;
  readonly witness: Uint8Array;
  readonly granted: boolean;
  readonly why: string;
  readonly holder: Epoch | null;
  readonly holders: readonly number[];
  readonly former: readonly FormerHolder[];
  readonly uptime: number;
  readonly grants: readonly LastGrant[];
  readonly diskFault: string;
  readonly peer: number;
  readonly vouched: boolean;
}

export interface LastGrant {
  readonly node: number;
  readonly age: number;
}

export interface FormerHolder {
  readonly node: number;
  readonly epoch: Epoch | null;
  readonly boots: readonly GrantedBoot[];
}

export interface GrantedBoot {
  readonly boot: Uint8Array;
  readonly view: WireNumber;
}
