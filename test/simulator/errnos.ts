/** Errors that socket(2), bind(2), connect(2), send(2), udp(7) and ip(7) name for the socket calls. */
export const ERRNOS = [
  'EACCES',
  'EADDRINUSE',
  'EADDRNOTAVAIL',
  'EAGAIN',
  'ECONNREFUSED',
  'ECONNRESET',
  'EHOSTDOWN',
  'EHOSTUNREACH',
  'EINVAL',
  'EMFILE',
  'EMSGSIZE',
  'ENETDOWN',
  'ENETUNREACH',
  'ENFILE',
  'ENOBUFS',
  'ENODEV',
  'ENOMEM',
  'EPERM',
  'ETIMEDOUT',
] as const;
export type Errno = (typeof ERRNOS)[number];
