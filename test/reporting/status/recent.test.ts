/** The status that the periodic checks reuse has the same problems as a new one. */
import { expect, onTestFinished, test, vi } from 'vitest';
import type { StatusDocument } from '#src/api/types/status.ts';
import { REGISTRY } from '#src/reporting/registry.ts';
import { runFile } from '../../../tools/sim/files.ts';

const problemsOf = ({ conditions = [], readiness }: StatusDocument) => [
  readiness?.state,
  ...conditions.map(({ code, severity, node, service }) => [code, severity, node, service].join()),
];

test.each(['fast-failover-drbd', 'migrates-live', 'witness-vote-returns-to-a-delayed-restart'])(
  '%s',
  async (name) => {
    const create = REGISTRY.status;
    const seen = { reused: 0, differences: [] as unknown[] };
    const spy = vi.spyOn(REGISTRY, 'status').mockImplementation((context) => {
      const part = create(context);
      let last: StatusDocument | undefined;
      function compare(): void {
        const [recent, built] = [part.methods.recent(), part.methods.document()];
        if (recent.nodes === last?.nodes) seen.reused += 1;
        last = recent;
        if (String(problemsOf(recent)) !== String(problemsOf(built)))
          seen.differences.push([recent, built].map(problemsOf));
        context.clock.after(500, compare);
      }
      return { ...part, start: compare };
    });
    onTestFinished(() => spy.mockRestore());
    await runFile(`${import.meta.dirname}/../../scenarios/${name}.scenario`);
    expect(seen.differences).toEqual([]);
    expect(seen.reused).toBeGreaterThan(10);
  },
);
