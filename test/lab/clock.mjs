/** Preloaded into a daemon (NODE_OPTIONS) to offset its wall clock by the ms in the file PICKET_TEST_CLOCK. */
import { readFileSync } from 'node:fs';

const real = Date.now.bind(Date);
let ahead = 0;
const look = () => {
  try {
    ahead = Number(readFileSync(process.env.PICKET_TEST_CLOCK, 'utf8'));
  } catch {
    ahead = 0;
  }
};
look();
setInterval(look, 100).unref();
Date.now = () => real() + ahead;
