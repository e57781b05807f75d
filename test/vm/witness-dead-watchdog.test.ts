/** A host whose watchdog never fires is cut off, on the reference pair with a witness. */
import { defineRowTests } from '#test/lab/pair/row-tests.ts';
import { obtainVirtualPair } from './virtual-pair.ts';
import { cutOff } from './watchdog-rows.ts';

defineRowTests([cutOff('none')], () => obtainVirtualPair('witness'));
