/** A power-off and the faults of networks and daemons on the reference pair, as the guests' clients see them. */
import { createNamespacePair } from '#test/lab/pair/namespace-pair.ts';
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { rowsNumbered } from '#test/lab/pair/rows.ts';

defineRowTests(rowsNumbered(1, 4, 5, 6, 10, 11, 12, 15), createNamespacePair);
