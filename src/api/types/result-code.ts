/** Result codes of commands: clusvcadm's where it has them. */

/** rgmanager's result codes (facts: clusvcadm). */
export type ResultCode =
  | 'SUCCESS'
  | 'FAIL'
  | 'ABORT'
  | 'NOSERVICE'
  | 'AGAIN'
  | 'DEPEND'
  | 'INVAL'
  | 'QUORUM'
  | 'RUN'
  | 'FROZEN'
  | 'NODE'
  | 'FENCE'
  | 'DOMAIN'
  | 'EXCL'
  | 'RELO'
  | 'PERM';
