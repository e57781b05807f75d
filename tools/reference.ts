/**
 * `npm run reference`: writes what docs/ has from the sources: conditions, events, metrics, routes of the HTTP API. Run it after a
 * change of their catalogues; a test compares. `npm run grammar` does the same for cluster.xml.
 */
import { readFileSync, writeFileSync } from 'node:fs';
import { openApi } from './reference/openapi.ts';
import { PAGES, withParts } from './reference/pages.ts';

for (const page of PAGES) writeFileSync(page, withParts(page, readFileSync(page, 'utf8')));
writeFileSync('docs/openapi.json', openApi());
