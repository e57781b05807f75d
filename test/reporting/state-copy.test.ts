/** The simulator gives the parts the core's own objects. These tests verify that a copy in another process is equivalent. */
import { deepStrictEqual } from 'node:assert';
import { deserialize, serialize } from 'node:v8';
import { expect, onTestFinished, test, vi } from 'vitest';
import { applyUpdate } from '#src/apps/daemon/reporter/remote-core.ts';
import { stateUpdate } from '#src/apps/daemon/reporter/state-copy.ts';
import { Node } from '#src/cluster/node.ts';
import type { Core } from '#src/cluster/reporter/contract.ts';
import type { CoreState } from '#src/cluster/reporter/view.ts';
import { runFile } from '../../tools/sim/files.ts';

const copied = <T>(value: T): T => deserialize(serialize(value));

function createComparison(core: Core) {
  // A value that has always been undefined is not sent.
  const copy: Partial<CoreState> = Object.fromEntries(Object.keys(core.state).map((key) => [key, undefined]));
  let sent: CoreState | undefined;
  return (notice?: object) => {
    const state = { ...core.state };
    applyUpdate(copy, copied(stateUpdate(sent, state)));
    sent = state;
    // The memos are copied only once.
    deepStrictEqual({ ...copy, memos: state.memos }, state);
    const rest = { ...core.observe(), notice };
    deepStrictEqual(copied(rest), rest);
  };
}

test.each([
  'fast-failover-drbd',
  'migrates-live',
  'watchdog-ends-after-drbd',
  'withdrawal-outlasts-the-daemon',
  'witness-vote-returns-to-a-delayed-restart',
])('%s', async (name) => {
  const { attach } = Node.prototype;
  const spy = vi.spyOn(Node.prototype, 'attach').mockImplementation(function (this: Node, reporter) {
    const compare = createComparison(this.core);
    // The reporter can be ready before the node has started.
    compare();
    attach.call(this, {
      ...reporter,
      notify(notice) {
        compare(notice);
        reporter.notify(notice);
      },
    });
  });
  onTestFinished(() => spy.mockRestore());
  const { complaints } = await runFile(`${import.meta.dirname}/../scenarios/${name}.scenario`);
  expect(complaints).toEqual([]);
  expect(spy).toHaveBeenCalled();
});
