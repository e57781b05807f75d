import { beforeEach } from 'vitest';

/** For tests that continue from each other's state. After a failure, they would start from the wrong state and wait for minutes. */
export function skipAfterFailure(): void {
  let isBroken = false;
  beforeEach(({ skip, onTestFailed }) => {
    skip(isBroken, 'an earlier test has failed');
    onTestFailed(() => {
      isBroken = true;
    });
  });
}
