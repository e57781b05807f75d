/**
 * `npm run reference` generates the tables of conditions, events, metrics and HTTP routes in docs/. Run it after
 * changing their catalogs. A test verifies that they are up to date. `npm run grammar` does the same for cluster.xml.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { openApi } from './reference/openapi.ts';
import { PAGES, withParts } from './reference/pages.ts';

for (const page of PAGES) writeFileSync(page, withParts(page, readFileSync(page, 'utf8')));
writeFileSync('docs/openapi.json', openApi());
