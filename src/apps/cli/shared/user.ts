/** The name of the invoking user according to the environment, even under sudo. */
export function user(): string {
  const { SUDO_USER, USER, LOGNAME } = process.env;
  const uid = process.getuid?.() ?? 0;
  return SUDO_USER || USER || LOGNAME || (uid === 0 ? 'root' : `uid ${uid}`);
}
