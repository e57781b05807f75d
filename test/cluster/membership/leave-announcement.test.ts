/**
 * A leave announcement that is being recorded is final: the node gets no more services, even if it cancels its leave.
 */
import { expect, test } from 'vitest';
import { serviceEntry } from '#src/cluster/ledger/records.ts';
import { incarnation, ledgerOf, nodeEntry, record } from '#test/membership/support/samples.ts';
import { entry } from '#test/resources/service-samples.ts';
import { coordinatorOn } from '../support/coordinator.ts';

const WEB = 'service:web';

test('nothing is placed on a node whose leave is being replicated', () => {
  let leaving = new Set([2]);
  const ledger = ledgerOf(
    record('node:1', nodeEntry('member', incarnation(1))),
    record('node:2', nodeEntry('member', incarnation(2))),
    record(WEB, entry('disabled')),
  );
  const { coordinator, submitted } = coordinatorOn(ledger, { leaving: () => leaving });
  void coordinator.recordLeft(2);
  leaving = new Set();
  coordinator.services.apply(WEB, { type: 'enable', target: 2 });
  coordinator.services.evaluate();
  const web = serviceEntry(new Map([...submitted].map(([key, value]) => [key, record(key, value)])), WEB);
  expect(submitted.get('node:2')).toMatchObject({ standing: 'left' });
  expect(web).toMatchObject({ state: 'starting', owner: 1 });
});
