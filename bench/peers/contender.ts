/** The interface between the measurements and a cluster manager. */
import type { Lab, LabOptions } from '#test/lab/lab.ts';

/** BMCs that have only Redfish, and that need time for each TLS handshake and each request. */
export const SLOW_REDFISH: LabOptions = {
  protocols: 'redfish',
  redfishQuirks: { latency: { connectionMs: 800, requestMs: 100 } },
};

export interface Contender {
  readonly name: string;
  /** A description of its settings, for the report. */
  readonly settings: string;
  /** By default, the BMCs are ipmi_sim. */
  readonly hardware?: LabOptions;
  /** Installs the manager on hosts that have not booted yet. */
  install(lab: Lab, services: number): Promise<void>;
  /** The node that runs the services, or undefined until both nodes are idle members and all services are started. */
  holder(lab: Lab, services: number): Promise<string | undefined>;
  /** When the survivor reported its peer as fenced, in ms since 1970. NaN if the log's resolution is too coarse. */
  confirmed(lab: Lab, survivor: string): Promise<number>;
  /** When it declared its peer dead, and the fence agent's run time. Absent if the manager does not report them. */
  verdict?(lab: Lab, survivor: string): Promise<{ readonly at: number; readonly agentMs: number }>;
}
