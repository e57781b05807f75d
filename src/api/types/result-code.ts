/** Result codes of commands. Where possible, they are the same as those of rgmanager's clusvcadm. */
import { type Infer, oneOf } from './schema.ts';

export type ResultCode = Infer<typeof ResultCode>;
export const ResultCode = oneOf([
  'SUCCESS',
  'FAIL',
  'ABORT',
  'NOSERVICE',
  'AGAIN',
  'DEPEND',
  'INVAL',
  'QUORUM',
  'RUN',
  'FROZEN',
  'NODE',
  'FENCE',
  'DOMAIN',
  'EXCL',
  'RELO',
  'PERM',
]);
