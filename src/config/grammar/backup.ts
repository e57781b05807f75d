/** The grammar of `<backup>`: the schedule of the guests' backups. */
import { element, FLAG, integer, may, must, PATH, stands, TEXT } from './rules.ts';

export const BACKUP_DEFAULTS = {
  at: '02:00',
  timezone: 'UTC',
  keep: 'within=2d,daily=7,weekly=4',
  incremental: '14',
  rate: '',
  scratch: '',
  mountpoint: '',
  after: '',
} as const;

/** The value of `keep` that removes no backup. */
export const KEEP_ALL = 'all';
export const LONGEST_CHAIN = 100;

export const VARIABLE = element({
  name: must(TEXT),
  value: may(TEXT),
  secret: may(TEXT),
  secret_content: may(TEXT),
});

export const BACKUP = element(
  {
    to: must(TEXT),
    enabled: may(FLAG),
    at: may(TEXT),
    timezone: may(TEXT),
    keep: may(TEXT),
    incremental: may(integer(0, LONGEST_CHAIN)),
    rate: may(TEXT),
    scratch: may(PATH),
    mountpoint: may(PATH),
    after: may(TEXT),
  },
  { children: { variable: stands('any', VARIABLE) } },
);
