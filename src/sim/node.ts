/** A node whose reporting parts run in the same thread, on the simulated clock. */
import type { StatusDocument } from '#src/api/types/status.ts';
import type { NodeDeps } from '#src/cluster/base/node-deps.ts';
import { Node } from '#src/cluster/node.ts';
import type { Core } from '#src/cluster/reporter/contract.ts';
import type { ReportingHost } from '#src/reporting/part.ts';
import { createRunner, type Runner } from '#src/reporting/runner.ts';

/** A daemon would contain the fault, but a simulation must not hide a bug. */
const failed: Core['failed'] = (culprit, { cause, stack }) => {
  throw new Error(`${culprit} failed: ${stack ?? cause}`);
};

export class SimulatedNode extends Node {
  readonly reporter: Runner;

  constructor(deps: NodeDeps & Omit<ReportingHost, 'rereadKeys'>) {
    super(deps);
    this.reporter = createRunner({ ...this.core, failed }, deps);
    this.attach(this.reporter);
  }

  override status(): StatusDocument {
    return this.reporter.use('status', (status) => status.document()) ?? this.summary();
  }
}
