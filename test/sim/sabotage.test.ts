/** The sabotages of tools/sabotage still apply to the code. sabotage-runs.long.simulation.test.ts runs them. */
import { spawnSync } from 'node:child_process';
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { stripTypeScriptTypes } from 'node:module';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { describe, expect, test } from 'vitest';
import { findSabotage, SABOTAGES } from '../../tools/sabotage/list.ts';
import { readSeeds } from '../../tools/sabotage/run.ts';
import { filesOf, type Sabotage, sabotaged } from '../../tools/sabotage/sabotage.ts';

const PLAIN: Sabotage = {
  name: 'plain',
  what: 'Nothing that exists.',
  rules: ['S1'],
  patches: [{ file: 'a.ts', find: 'return x;', replace: 'return $&;' }],
  seeds: 1,
};

describe('a sabotage', () => {
  test('replaces only the matching text in the named file', () => {
    expect(sabotaged(PLAIN, 'a.ts', 'if (x) return x;\n')).toBe('if (x) return $&;\n');
    expect(sabotaged(PLAIN, 'b.ts', 'return x;')).toBe('return x;');
  });

  test.each([
    ['is gone', 'return y;', /occurs 0 times in a\.ts: return x;/],
    ['is ambiguous', 'return x; return x;', /occurs 2 times/],
  ])('is rejected if its text %s', (_, source, message) => {
    expect(() => sabotaged(PLAIN, 'a.ts', source)).toThrow(message);
  });

  test('cannot be found by an unknown name', () => {
    expect(() => findSabotage('none')).toThrow('unknown sabotage "none"');
  });
});

describe('the list of sabotages', () => {
  test('has at least twenty entries, with unique names', () => {
    const names = SABOTAGES.map(({ name }) => name);
    expect(new Set(names).size).toBe(names.length);
    expect(names.length).toBeGreaterThanOrEqual(20);
    expect(Object.keys(readSeeds()).filter((name) => !names.includes(name))).toEqual([]);
  });

  test.each(SABOTAGES)('applies to the current code: $name', (sabotage) => {
    for (const file of filesOf(sabotage)) {
      const source = readFileSync(`src/${file}`, 'utf8');
      const changed = sabotaged(sabotage, file, source);
      expect(changed).not.toBe(source);
      expect(() => stripTypeScriptTypes(changed)).not.toThrow();
    }
  });

  test('passes the type check', () => {
    const directory = mkdtempSync(join(tmpdir(), 'picket-sabotage-'));
    try {
      const files = writeChanged(directory);
      const checked = spawnSync(join(process.cwd(), 'node_modules/.bin/tsc'), ['--noEmit', '-p', '.'], {
        cwd: directory,
      });
      // Errors in the unpatched sources are left to the regular type check.
      const wrong = checked.stdout.toString().split('\n');
      expect(wrong.filter((line) => files.some((file) => line.startsWith(file)))).toEqual([]);
    } finally {
      rmSync(directory, { recursive: true });
    }
  });

  test('is not referenced by the product', () => {
    const referring = sources().filter((path) => /sabotage/i.test(readFileSync(`src/${path}`, 'utf8')));
    expect(referring).toEqual([]);
  });
});

function sources(): readonly string[] {
  return readdirSync('src', { recursive: true, encoding: 'utf8' }).filter((path) => path.endsWith('.ts'));
}

/** Writes each patched file next to its original in a copy of src, and returns the paths relative to that copy. */
function writeChanged(directory: string): readonly string[] {
  cpSync('src', join(directory, 'src'), { recursive: true });
  for (const file of ['package.json', 'docs/openapi.json']) cpSync(file, join(directory, file));
  symlinkSync(join(process.cwd(), 'node_modules'), join(directory, 'node_modules'));
  const compilerOptions = { noUnusedLocals: false, noUnusedParameters: false };
  const config = { extends: join(process.cwd(), 'tsconfig.json'), compilerOptions, include: ['src'] };
  writeFileSync(join(directory, 'tsconfig.json'), JSON.stringify(config));
  return SABOTAGES.flatMap((sabotage) =>
    filesOf(sabotage).map((file) => {
      const path = `src/${file.replace(/\.ts$/, `.${sabotage.name}.ts`)}`;
      writeFileSync(join(directory, path), sabotaged(sabotage, file, readFileSync(`src/${file}`, 'utf8')));
      return path;
    }),
  );
}
