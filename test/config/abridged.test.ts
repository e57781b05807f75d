/** A long error keeps its cause, and its abridgment reveals no secret. */
import { expect, test } from 'vitest';
import { abridgedOutput } from '#src/base/secrets/abridged-output.ts';
import { createRedactor } from '#src/config/secrets/redactor.ts';

test.each(['login QQQ QQQQ QQQQQ', '--password QQQZQQQ'])(
  'wherever the text is cut around "%s"',
  (secret) => {
    const { redact } = createRedactor(['QQQ QQQQ QQQQQ']);
    for (let before = 0; before < 200; before += 1) {
      const text = abridgedOutput(
        `${'x'.repeat(before)} ${secret} ${'y'.repeat(200 - before)}: Permission denied`,
        100,
      );
      expect(text.length).toBeLessThanOrEqual(100);
      expect(text).toMatch(/Permission denied$/);
      expect(redact(text)).not.toContain('QQQ');
    }
  },
);
