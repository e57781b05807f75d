/** Commands of operators to the cluster, and their results. Verbs and codes are clusvcadm's where it has them. */

import type { Step } from '#src/conditions/step.ts';
import type { ConfigProblem } from '#src/config/model.ts';
import type { Millis } from '#src/host/ports.ts';
import type { DoctorControl } from './doctor.ts';
import type { GuestControl } from './guest-commands.ts';
import type { ReportControl } from './report.ts';
import type { ResultCode } from './result-code.ts';
import type { ClusterEvent, Explanation, StatusDocument, Why } from './status.ts';

export type ServiceVerb =
  | 'enable'
  | 'disable'
  | 'stop'
  | 'restart'
  | 'relocate'
  | 'migrate'
  | 'convalesce'
  | 'freeze'
  | 'thaw';

export interface ServiceCommand {
  readonly verb: ServiceVerb;
  /** `service:web`, or `web` for `service:web`. */
  readonly service: string;
  /** enable, relocate: the wanted node's name. migrate needs it. */
  readonly node?: string;
  /** enable: the node that is taken if it can take the service, as `clusvcadm -e` takes the local one. */
  readonly prefer?: string;
  /** Name of the operator, for status. */
  readonly who?: string;
  /** disable: the operator repeats the command, although a member can't tell whether the service runs there. */
  readonly althoughUnclear?: boolean;
}

/** Commands that restrict a node or the whole cluster; see restrictions.ts. */
export type RestrictVerb =
  | 'standby'
  | 'online'
  | 'reboot'
  | 'lock'
  | 'unlock'
  | 'maintenance-on'
  | 'maintenance-off';

export interface RestrictCommand {
  readonly verb: RestrictVerb;
  /** standby, online, reboot: the node's name. */
  readonly node?: string;
  /** Name of the operator, for the record. */
  readonly who?: string;
  /** standby: the result comes when all services that can move have moved. reboot: just before the node goes down. */
  readonly wait?: boolean;
  /** standby, reboot: stop the services that no other node can take. */
  readonly stop?: boolean;
  /** reboot: how long the node's services may take to move away, ms. */
  readonly timeout?: Millis;
}

export interface CommandResult {
  readonly code: ResultCode;
  /** One line for an administrator: what happened, or why not and what to do. */
  readonly message: string;
  /** Owner of the service after the command, by name. */
  readonly owner: string | null;
  /** The commands that `message` proposes, as data; absent where there are none. */
  readonly steps?: readonly Step[];
}

export interface ExplainResult extends CommandResult {
  /** Explanation of the service, or one for each instance with instances="all"; empty unless the code is SUCCESS. */
  readonly explanations: readonly Explanation[];
}

export interface WhyResult extends CommandResult {
  /** Answers about all that the name may mean: instances, or a node and a service; empty unless the code is SUCCESS. */
  readonly answers: readonly Why[];
}

export interface FenceCommand {
  readonly node: string;
  /** `configured`: what cluster.xml says for each device. */
  readonly action: 'off' | 'reboot' | 'configured';
  /** Reason for the record, where it is not an operator's word. */
  readonly why?: string;
}

export interface FenceTestCommand {
  readonly node: string;
  /** Name of the operator, for status. */
  readonly who?: string;
}

/** Test result of one fence device, tried from one node. */
export interface FencePath {
  /** Device name as in fencing/agents/device-list.ts; empty when the node reported nothing. */
  readonly device: string;
  readonly method: string;
  readonly from: string;
  /** The device answers, and neither `right` nor `belongs` is `no`. */
  readonly ok: boolean;
  /** One line, without secrets. */
  readonly result: string;
  readonly right: 'yes' | 'no' | 'unseen';
  readonly belongs: 'yes' | 'no' | 'unseen';
  /** How long the `status` call took; null without one. */
  readonly ms: Millis | null;
}

export interface FenceTestResult extends CommandResult {
  readonly paths: readonly FencePath[];
}

export interface ConfirmDownCommand {
  readonly node: string;
  /** Name of the operator who confirms it, for the record. */
  readonly who: string;
  /** The operator repeats the command, although a fence device reads that the node has power. */
  readonly althoughPowerIsOn?: boolean;
}

export interface ReloadResult {
  readonly ok: boolean;
  readonly message: string;
  readonly problems: readonly string[];
}

export interface ConfigPushCommand {
  /** Text of cluster.xml. */
  readonly text: string;
  /** Name of the text in problem messages: a file's name. */
  readonly name?: string;
  /** Operator who puts the version in force, and the reason, for the record. */
  readonly who: string;
  readonly why: string;
}

export type ConfigRestoreCommand = Pick<ConfigPushCommand, 'who' | 'why'> &
  /** `version`: one that was in force. `file`: only this node's file is replaced, by the version in force. */
  ({ readonly version: number } | { readonly file: true });

export interface ConfigPushResult extends ReloadResult {
  readonly code: ResultCode;
  /** The commands that the problems propose, as data. */
  readonly steps?: readonly Step[];
}

/** One version of cluster.xml, without its passwords. */
export interface ConfigDocument {
  readonly version: number;
  readonly digest: string;
  /** This node uses this version. */
  readonly inUse: boolean;
  /** `since` (wall-clock ms; null when not known), `by`, `why`: when, by whom and why the version was put in force. */
  readonly since: number | null;
  readonly by: string;
  readonly why: string;
  readonly text: string;
  /** Where this node keeps the text with its passwords, for root alone. Earlier versions don't say. */
  readonly stored?: string;
  /** The file on this node, as last read; null when it cannot be used. */
  readonly file: { readonly path: string; readonly version: number; readonly digest: string } | null;
  /** Services that still run with an older version. */
  readonly changing: readonly string[];
}

export interface ConfigVersion {
  readonly version: number;
  readonly digest: string;
  /** Wall-clock ms. */
  readonly at: number;
  readonly by: string;
  readonly why: string;
  readonly inUse: boolean;
}

/** Problems that the hosts have with a cluster.xml, besides errors in the file itself. */
export interface ConfigCheck {
  readonly nodes: readonly ConfigNodeCheck[];
}

export interface ConfigNodeCheck {
  readonly node: string;
  /** Null when the host was not checked. */
  readonly problems: readonly ConfigProblem[] | null;
  /** Why the host was not checked; null when it was. */
  readonly reason: string | null;
}

/** Effects that a push of a file would have. Nothing is changed. */
export interface ConfigDiff {
  /** The file would be put in force, as far as this node can tell. */
  readonly ok: boolean;
  readonly from: { readonly version: number; readonly digest: string };
  /** Null when the file has errors. */
  readonly to: { readonly version: number; readonly digest: string } | null;
  /** Errors and warnings of the file. */
  readonly problems: readonly string[];
  /** Reasons against a push now, each with the way out. */
  readonly objections: readonly string[];
  readonly services: readonly ConfigServiceDiff[];
  /** Changes outside the services, one line each. */
  readonly others: readonly string[];
}

export interface ConfigServiceDiff {
  readonly service: string;
  readonly change: 'added' | 'removed' | 'changed';
  /** Node that runs the service now, by name; null when it does not run. */
  readonly owner: string | null;
  /** Resources (`type:name`) that stop, start, and take new values while they run, in order. */
  readonly stop: readonly string[];
  readonly start: readonly string[];
  readonly reconfigure: readonly string[];
  /** Names of the changed attributes, never their values. */
  readonly changed: readonly { readonly resource: string; readonly attributes: readonly string[] }[];
  readonly settings: readonly string[];
  /** The service is removed from cluster.xml, but its guest keeps running. */
  readonly leftAlone: boolean;
}

export interface RestartResult {
  readonly ok: boolean;
  /** One line for an administrator. */
  readonly message: string;
}

/** A peer as DRBD's handler environment names it. */
export interface DrbdPeerHints {
  /** Host names of the peer as DRBD's configuration has them; of all peers where DRBD does not say which one it is. */
  readonly names: readonly string[];
  /** The peer's replication address; empty when it was not told. */
  readonly address: string;
  /** DRBD 9's number of the peer. */
  readonly peerId?: number;
}

export interface DrbdFencePeerCommand extends DrbdPeerHints {
  readonly resource: string;
  /** How long the handler waits for an answer, ms. */
  readonly patience: number;
}

export interface DrbdFencePeerResult {
  /**
   * `fenced`: the peer is confirmed off, and this node has all the data: DRBD may go on. `connected`: the peer is there
   * again, nobody was fenced. `frozen`: neither; DRBD must not go on by itself.
   */
  readonly outcome: 'fenced' | 'connected' | 'frozen';
  /** One line for an administrator. */
  readonly message: string;
}

export interface DrbdSyncedCommand {
  readonly resource: string;
  /** DRBD handler that was called. */
  readonly handler: string;
}

/** The part of ClusterControl that DRBD's handlers use. */
export interface DrbdControl {
  /** Resolves within the command's patience. Never rejects. */
  fencePeer(command: DrbdFencePeerCommand): Promise<DrbdFencePeerResult>;
  /** A resync is done, or the peer needs no fence any more. */
  synced(command: DrbdSyncedCommand): void;
  /** An operator decides that a node's copy of a resource counts, though its peer is missing. Never rejects. */
  useData(command: DrbdUseDataCommand): Promise<CommandResult>;
}

export interface DrbdUseDataCommand {
  readonly resource: string;
  /** Name of the node whose copy it is. */
  readonly node: string;
  /** Who decides, for the record. */
  readonly who: string;
  /** Only says what speaks against it, and what is at stake. */
  readonly dryRun?: boolean;
}

/** Interface of the node for src/api; implemented by src/cluster/node.ts. */
export interface ClusterControl {
  status(): StatusDocument;
  /** Kept events with sequence > `after`, oldest first. */
  events(after: number): readonly ClusterEvent[] | Promise<readonly ClusterEvent[]>;
  /** Calls for every new event until the returned function is called. */
  onEvent(listener: (event: ClusterEvent) => void): () => void;
  /** Resolves when the command is done, refused, or its wait has ended; forwarded to the coordinator. Never rejects. */
  service(command: ServiceCommand): Promise<CommandResult>;
  /** Tells where a service could run and why; forwarded to the coordinator. Never rejects. */
  explain(service: string): Promise<ExplainResult>;
  /** Tells why a service or a node is as it is, and what to do. Never rejects. */
  why(name: string): Promise<WhyResult>;
  fence(command: FenceCommand): Promise<CommandResult>;
  confirmDown(command: ConfirmDownCommand): Promise<CommandResult>;
  /** Tries out from every member how to fence a node; switches nothing. Forwarded to the coordinator. Never rejects. */
  fenceTest(command: FenceTestCommand): Promise<FenceTestResult>;
  readonly drbd: DrbdControl;
  readonly guests: GuestControl;
  readonly doctor: DoctorControl;
  /** Parts of `picket report`. */
  readonly report: ReportControl;
  /** Standby, reboot, lock, maintenance: resolves when every member has stored the directive. Never rejects. */
  restrict(command: RestrictCommand): Promise<CommandResult>;
  /** `wait` (the default): resolves when the services follow; else as soon as the file is in force or refused. */
  reload(wait?: boolean): Promise<ReloadResult>;
  /** Puts a version of cluster.xml in force on all members, or on none; forwarded to the coordinator. Never rejects. */
  configPush(command: ConfigPushCommand): Promise<ConfigPushResult>;
  /** Like configPush, with an earlier version as the next one; or replaces only this node's file. Never rejects. */
  configRestore(command: ConfigRestoreCommand): Promise<ConfigPushResult>;
  configDiff(text: string, name: string): Promise<ConfigDiff>;
  /** Checks the text against the hosts of all other nodes. Never rejects. */
  configCheck(text: string, name: string): Promise<ConfigCheck>;
  /** The version in use, or another one that this node still stores; undefined when it does not. */
  config(version?: number): Promise<ConfigDocument | undefined>;
  /** Versions that were in force, newest first. */
  configHistory(): Promise<readonly ConfigVersion[]>;
  /** `picket restart-daemon`: the daemon ends right after the answer and comes back; services keep running. */
  restart(): Promise<RestartResult>;
}
