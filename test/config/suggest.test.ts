/** A suggestion must be the closest match, because following a wrong one does harm. */
import { expect, test } from 'vitest';
import { didYouMean, nearest, suggestion } from '#src/base/suggest.ts';

test.each<readonly [word: string, candidates: readonly string[], hint: string | undefined]>([
  ['Pier2', ['pier1', 'pier2'], 'did you mean "pier2"?'],
  ['peir2', ['pier1', 'pier2'], 'did you mean "pier2"?'],
  ['deadtme', ['deadtime', 'warntime'], 'did you mean "deadtime"?'],
  // Both are equally close, so both are suggested.
  ['pier3', ['pier1', 'pier2'], 'did you mean "pier1" or "pier2"?'],
  ['pier3', ['pier1', 'pier2', 'pier4', 'pier5'], undefined],
  ['pier3', ['quay'], undefined],
])('%s among %j', (word, candidates, hint) => {
  expect(didYouMean(word, candidates)).toBe(hint);
  expect(didYouMean(word, candidates.toReversed())?.length).toBe(hint?.length);
});

test('there is no single best match if several are equally close', () => {
  expect(nearest('web3', ['web1', 'web2'])).toBeUndefined();
  expect(nearest('WEB2', ['web1', 'web2'])).toBe('web2');
  expect(suggestion('pier3', ['pier1', 'pier2', 'pier4', 'pier5'])).toBe(
    'allowed: pier1, pier2, pier4, pier5',
  );
});
