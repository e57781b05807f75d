/** Finds mdBook, or installs it on demand, because its makers publish no npm package. */
import { spawnSync } from 'node:child_process';

const VERSION = '0.5.2';

const works = (program: string): boolean =>
  /^mdbook v(?!0\.[0-4]\.)/.test(spawnSync(program, ['--version'], { encoding: 'utf8' }).stdout ?? '');

/** Returns the program. An installation goes to `prefix`. */
export function obtainMdbook(prefix: string): string {
  const installed = `${prefix}/bin/mdbook`;
  const found = ['mdbook', installed].find(works);
  if (found !== undefined) return found;
  const installers = {
    micromamba: ['create', '--yes', '--quiet', '--prefix', prefix, '--channel', 'conda-forge', `mdbook=${VERSION}`],
    cargo: ['install', '--locked', '--root', prefix, `mdbook@${VERSION}`],
  };
  for (const [installer, args] of Object.entries(installers))
    if (spawnSync(installer, args, { stdio: 'inherit' }).status === 0) return installed;
  console.error(
    'The manual requires mdBook 0.5 or later, which could not be installed with micromamba or cargo.\n' +
      'Download it from https://github.com/rust-lang/mdBook/releases into a directory on your PATH.',
  );
  return process.exit(1);
}
