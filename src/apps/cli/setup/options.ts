/** Options of `picket init` and `picket node add`. */

/** The fencing options. */
export interface BmcOptions {
  readonly bmc?: readonly string[];
  readonly bmcAgent?: readonly string[];
  readonly bmcUser?: readonly string[];
  readonly bmcPasswordFile?: readonly string[];
  /** False with --no-fencing. */
  readonly fencing?: boolean;
  readonly watchdog?: boolean;
}

export interface InitOptions extends BmcOptions {
  readonly json?: boolean;
  readonly node?: readonly string[];
  readonly name?: string;
  readonly witness?: string;
  /** False with --no-ping. */
  readonly ping?: string | boolean;
  readonly start?: boolean;
  readonly dryRun?: boolean;
  readonly yes?: boolean;
}
