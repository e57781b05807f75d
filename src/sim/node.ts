/** A node whose reporting parts run in the same thread, on the simulated clock. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { Drbd } from '#src/base/ports.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { Node } from '#src/cluster/node.ts';
import { type Core, PART_NAMES, type PartName } from '#src/cluster/reporter/contract.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { createRunner, type Run, type Runner } from '#src/reporting/runner.ts';

export type InspectedHost = Pick<ReportingHost, 'inspectHost' | 'rereadKeys'> & {
  readonly drbd?: Partial<Drbd>;
};

export const INJECTED = 'injected fault';

export class SimulatedNode extends Node {
  reporter: Runner;
  readonly #host: ReportingHost;
  readonly #runs = new Map<PartName, Run>();
  readonly #broken = new Set<PartName>();
  #isRestarting = false;

  constructor(deps: NodeDeps & Omit<ReportingHost, 'rereadKeys'>) {
    super({ ...deps, mayContain: (error) => String(error).endsWith(INJECTED) });
    this.#host = deps;
    this.reporter = this.#createRunner();
    this.attach({
      enable: (culprit) => this.reporter.enable(culprit),
      notify: (notice) => this.reporter.notify(notice),
      call: (...request) => this.reporter.call(...request),
      warnings: () => this.reporter.warnings(),
      stop: () => this.reporter.stop(),
    });
  }

  #createRunner(): Runner {
    const failed: Core['failed'] = (culprit, fault) => {
      // A daemon would contain the fault, but a simulation must not hide a bug.
      if (!fault.cause.endsWith(INJECTED))
        throw new Error(`${culprit} failed: ${fault.stack ?? fault.cause}`);
      if (!this.#isRestarting) this.core.failed(culprit, fault);
    };
    return createRunner({ ...this.core, failed }, this.#host, (run, work) => {
      if (this.#broken.has(run.name)) throw new Error(INJECTED);
      this.#runs.set(run.name, run);
      return work();
    });
  }

  /** Makes the parts fail now and at every restart, until the returned function is called. */
  breakParts(names: readonly PartName[] = PART_NAMES): () => void {
    for (const name of names) {
      this.#runs.get(name)?.fail(INJECTED);
      this.#broken.add(name);
    }
    return () => {
      for (const name of names) this.#broken.delete(name);
    };
  }

  /** Creates all parts again as a new process does, but raises no condition. */
  restartParts(): void {
    this.#isRestarting = true;
    this.breakParts(PART_NAMES.filter((name) => !this.#broken.has(name)))();
    this.#isRestarting = false;
    void this.reporter.stop();
    this.reporter = this.#createRunner();
    for (const name of PART_NAMES) this.reporter.enable(name);
  }

  override status(): StatusDocument {
    return this.reporter.use('status', (status) => status.document()) ?? this.summary();
  }
}
