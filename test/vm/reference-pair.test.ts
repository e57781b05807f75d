/** Single faults on the reference pair with the kernel's DRBD, as the guests' clients see them. */
import { describe } from 'vitest';
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { rowsNumbered } from '#test/lab/pair/rows.ts';
import { attachVirtualPair, createVirtualPair } from './virtual-pair.ts';
import { WATCHDOG_ROWS } from './watchdog-rows.ts';

/** The directory of the running hosts from `npm run lab pair`. */
const KEPT = process.env['PICKET_LAB_PAIR'];

describe('two hosts alone', () => {
  defineRowTests(rowsNumbered(1, 4, 5, 12), () =>
    KEPT === undefined ? createVirtualPair('alone') : attachVirtualPair(KEPT),
  );
});

describe('two hosts and a witness', () => {
  defineRowTests(WATCHDOG_ROWS, () => createVirtualPair('recommended'));
});
