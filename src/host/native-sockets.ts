/**
 * The kinds of sockets that Node.js lacks. No call blocks. They only save CPU time, because Node.js has no `node:ffi`
 * on some architectures.
 */
const AF_UNIX = 1;
/** SOCK_DGRAM, SOCK_NONBLOCK and SOCK_CLOEXEC. */
export const DATAGRAMS = 0x80802;

export function loadLibc() {
  const ffi: typeof import('node:ffi') | undefined = process.getBuiltinModule('node:ffi');
  return ffi?.dlopen(null, {
    socket: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
    bind: { arguments: ['i32', 'pointer', 'u32'], return: 'i32' },
    fcntl: { arguments: ['i32', 'i32', 'i32'], return: 'i32' },
    sendto: { arguments: ['i32', 'pointer', 'u64', 'i32', 'pointer', 'u32'], return: 'i64' },
    recv: { arguments: ['i32', 'pointer', 'u64', 'i32'], return: 'i64' },
  }).functions;
}

/** Returns a function that sends a datagram, and reports whether the receiver had room for it. `@` begins an abstract name. */
export function unixDatagrams(path: string): (text: string) => boolean {
  const libc = loadLibc();
  const fd = libc?.socket(AF_UNIX, DATAGRAMS, 0) ?? -1;
  const address = Buffer.concat([family(AF_UNIX), Buffer.from(path.replace(/^@/, '\0'))]);
  return (text) => {
    const bytes = Buffer.from(text);
    return (libc?.sendto(fd, bytes, BigInt(bytes.length), 0, address, address.length) ?? -1n) >= 0n;
  };
}

export function family(number: number): Uint8Array {
  return new Uint8Array(Uint16Array.of(number).buffer);
}
