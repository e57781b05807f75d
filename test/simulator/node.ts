/** A simulated node whose reporting parts a test can break and restart. */
import { type Core, PART_NAMES, type PartName } from '#src/cluster/reporter/contract.ts';
import { createRunner, type Run, type Runner } from '#src/reporting/runner.ts';
import { rethrow, type SimulatedDeps, SimulatedNode } from '#src/sim/node.ts';

export const INJECTED = 'injected fault';

class PartFaults {
  readonly runs = new Map<PartName, Run>();
  readonly broken = new Set<PartName>();
  isRestarting = false;

  createRunner(core: Core, deps: SimulatedDeps): Runner {
    const failed: Core['failed'] = (culprit, fault) => {
      if (!fault.cause.endsWith(INJECTED)) rethrow(culprit, fault);
      if (!this.isRestarting) core.failed(culprit, fault);
    };
    return createRunner({ ...core, failed }, deps, (run, work) => {
      if (this.broken.has(run.name)) throw new Error(INJECTED);
      this.runs.set(run.name, run);
      return work();
    });
  }
}

export class TestNode extends SimulatedNode {
  readonly #deps: SimulatedDeps;
  readonly #faults: PartFaults;

  constructor(deps: SimulatedDeps) {
    const faults = new PartFaults();
    super({ ...deps, mayContain: (error) => String(error).endsWith(INJECTED) }, (core) =>
      faults.createRunner(core, deps),
    );
    this.#deps = deps;
    this.#faults = faults;
  }

  /** Makes the parts fail now and at every restart, until the returned function is called. */
  breakParts(names: readonly PartName[] = PART_NAMES): () => void {
    const { runs, broken } = this.#faults;
    for (const name of names) {
      runs.get(name)?.fail(INJECTED);
      broken.add(name);
    }
    return () => {
      for (const name of names) broken.delete(name);
    };
  }

  /** Creates all parts again as a new process does, but raises no condition. */
  restartParts(): void {
    const faults = this.#faults;
    faults.isRestarting = true;
    this.breakParts(PART_NAMES.filter((name) => !faults.broken.has(name)))();
    faults.isRestarting = false;
    void this.reporter.stop();
    this.reporter = faults.createRunner(this.core, this.#deps);
    for (const name of PART_NAMES) this.reporter.enable(name);
  }
}
