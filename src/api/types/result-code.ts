/** Result codes of commands. They are the codes of rgmanager's clusvcadm, where it has them. */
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
