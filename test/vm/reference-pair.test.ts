/** Single faults on the reference pair with the kernel's DRBD, as the guests' clients see them. */
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { rowsNumbered } from '#test/lab/pair/rows.ts';
import { attachVirtualPair, createVirtualPair } from './virtual-pair.ts';

/** The directory of the running hosts from `npm run lab pair`. */
const KEPT = process.env['PICKET_LAB_PAIR'];

defineRowTests(rowsNumbered(1, 4, 5, 12), () =>
  KEPT === undefined ? createVirtualPair('alone') : attachVirtualPair(KEPT),
);
