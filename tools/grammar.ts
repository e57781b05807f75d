/**
 * `npm run grammar` generates the RELAX NG schema and the tables in docs/cluster-xml.md from src/config/grammar. Run it
 * after changing the grammar or an agent's attributes. A test verifies that the files are up to date.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { agents } from '#src/agents/registry.ts';
import { withTables } from './grammar/reference.ts';
import { relaxNg } from './grammar/relax-ng.ts';

const REFERENCE = 'docs/cluster-xml.md';

writeFileSync('schema/cluster.rng', relaxNg(agents));
writeFileSync(REFERENCE, withTables(readFileSync(REFERENCE, 'utf8')));
