/** Commands of operators about guests, and their results. */
import type { Step } from '#src/conditions/step.ts';
import type { Finding, GuestReport } from '#src/preflight/guests/guest-types.ts';
import type { ResultCode } from './result-code.ts';

export interface GuestsResult {
  /** Every node of cluster.xml. `problem`: why the node did not answer; empty when it did. */
  readonly nodes: readonly {
    readonly node: string;
    readonly problem: string;
    /** Faults of the host itself that endanger its guests. */
    readonly findings: readonly Finding[];
  }[];
  /** Guests, sorted by name. */
  readonly guests: readonly GuestReport[];
}

export interface GuestAddCommand {
  readonly name: string;
  /** Failover domain of the guest. */
  readonly domain?: string;
  /** DRBD resources that hold the guest's disks. */
  readonly drbd: readonly string[];
  /** More attributes of the guest's `<vm>`. */
  readonly attributes?: Readonly<Record<string, string>>;
  /** Only tells what would be done. */
  readonly dryRun: boolean;
  /** Adds the guest even if something speaks against it on a node. */
  readonly force?: boolean;
  /** `digest` of the difference shown before: a cluster.xml with another digest is not put in force. */
  readonly expect?: string;
  /** Name of the operator, for the record. */
  readonly who: string;
}

export interface GuestAddResult {
  readonly ok: boolean;
  readonly code: ResultCode;
  readonly message: string;
  /** Problems with the guest or the push, one line each. */
  readonly problems: readonly string[];
  /** Findings of the nodes; null when they were not asked. */
  readonly report: GuestReport | null;
  /** The change of cluster.xml, without passwords; empty when there is none. */
  readonly diff: readonly string[];
  /** Digest of the new cluster.xml; empty without one. */
  readonly digest: string;
}

export interface GuestVerdict {
  readonly allowed: boolean;
  /** One line for the person who tried to start the guest. */
  readonly message: string;
  /** The commands that `message` proposes, as data. */
  readonly steps?: readonly Step[];
}

export interface GuestControl {
  /**
   * Answers libvirt's hook when somebody other than this daemon starts a guest here. `coming`: the guest comes by a
   * live migration. Must not ask this host's libvirt, which waits for the hook. Never rejects.
   */
  mayStart(name: string, coming: boolean): Promise<GuestVerdict>;
  /** Asks every member about these guests; about all guests when `names` is empty. Never rejects. */
  look(names: readonly string[]): Promise<GuestsResult>;
  /** Never rejects. */
  add(command: GuestAddCommand): Promise<GuestAddResult>;
}
