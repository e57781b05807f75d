/** A guest bridge on a lab host: `brv`, whose uplink port `pkout` is connected to `pkwall`. */

/** A bridge with two ports: the uplink, and a guest's tap that is held open as QEMU would hold it. */
export const BRIDGE = `ip link add pkout type veth peer name pkwall
ip link add brv type bridge stp_state 0 forward_delay 0
ip link set pkout master brv; ip link set pkwall up; ip link set pkout up; ip link set brv up
python3 - >/dev/null 2>&1 <<'P' &
import fcntl, os, signal, struct, subprocess
fd = os.open('/dev/net/tun', os.O_RDWR)
fcntl.ioctl(fd, 0x400454ca, struct.pack('16sH', b'vnet0', 0x1002))
subprocess.run(['ip', 'link', 'set', 'vnet0', 'master', 'brv', 'up'])
signal.pause()
P
`;
