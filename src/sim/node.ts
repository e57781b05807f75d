/** A node whose reporting parts run in the same thread, on the simulated clock. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { Node } from '#src/cluster/node.ts';
import type { Core } from '#src/cluster/reporter/contract.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { createRunner, type Runner } from '#src/reporting/runner.ts';

export type SimulatedDeps = NodeDeps & Omit<ReportingHost, 'rereadKeys'>;

/** A daemon would contain the fault of a part, but a simulation must not hide a bug. */
export const rethrow: Core['failed'] = (culprit, fault) => {
  throw new Error(`${culprit} failed: ${fault.stack ?? fault.cause}`);
};

export class SimulatedNode extends Node {
  reporter: Runner;

  constructor(
    deps: SimulatedDeps,
    createReporter = (core: Core): Runner =>
      createRunner({ ...core, failed: rethrow }, deps, (_, work) => work()),
  ) {
    super({ mayContain: () => false, ...deps });
    this.reporter = createReporter(this.core);
    this.attach({
      enable: (culprit) => this.reporter.enable(culprit),
      notify: (notice) => this.reporter.notify(notice),
      call: (...request) => this.reporter.call(...request),
      warnings: () => this.reporter.warnings(),
      stop: () => this.reporter.stop(),
    });
  }

  override status(): StatusDocument {
    return this.reporter.use('status', (status) => status.document()) ?? this.summary();
  }
}
