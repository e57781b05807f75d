/** Random texts from the syntax of an EnvironmentFile. */
import fc from 'fast-check';

const PIECES = [
  '\nA=',
  '\nB=',
  '\nA =',
  'x',
  'é',
  '=',
  ' ',
  '\t',
  '\n',
  '\r\n',
  '"',
  "'",
  '\\',
  '$',
  '`',
  '#',
  ';',
];

export const environmentFiles = fc.string({ unit: fc.constantFrom(...PIECES), maxLength: 25, size: 'max' });
