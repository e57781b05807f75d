/** The options of `picket config import`. */

export interface ImportCommandOptions {
  readonly json?: boolean;
  /** True to query the running cluster. */
  readonly cib?: string | true;
  readonly corosync?: string;
  /** NODE=ADDRESS. */
  readonly bmc?: readonly string[];
  readonly bmcUser?: string;
  readonly bmcPasswordFile?: string;
  readonly watchdog?: boolean;
  readonly witness?: string;
  readonly 'ha.cf'?: string;
  readonly haresources?: string;
  readonly authkeys?: string;
  readonly output?: string;
  readonly name?: string;
  /** NODE=IP or NODE/LINK=IP. */
  readonly address?: readonly string[];
  /** NODE=PLUG or NODE=DEVICE/PLUG. */
  readonly outlet?: readonly string[];
  readonly systemd?: boolean;
  /** False with --no-fencing. */
  readonly fencing?: boolean;
}
