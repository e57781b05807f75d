/** The texts of the tables in docs/cluster-xml.md, for each attribute of src/config/grammar that has an effect. */
import { RM_DEFAULTS } from '#src/config/defaults.ts';
import { BACKUP_DEFAULTS } from '#src/config/grammar/backup.ts';
import { DEFAULT_AUTH, DEFAULT_PORT } from '#src/config/grammar/links.ts';
import { IPMI_DEVICE } from '#src/config/grammar/watchdog.ts';

/** `shown` is the default, as a literal value or a description. */
export type Description = readonly [doc: string, shown?: string];

const SECOND = 1000;
const ADDRESSES =
  'as `NODE=IP` pairs separated by spaces or commas. Equivalent to an `<address>` in each `<clusternode>`.';

/** By table, and then by attribute. */
export const DESCRIPTIONS: Readonly<Record<string, Readonly<Record<string, Description>>>> = {
  cluster: {
    name: ['The cluster name. It is also used to derive the cluster keys.'],
    config_version: ['The version of this file. `picket config edit` and `picket config apply` increase it.'],
  },
  link: {
    name: ['The name that `<address>` uses to refer to this link.'],
    role: ['New DRBD resources replicate over the link with this role, and migrations prefer it. Only one link can have it. To move existing resources too, use `picket drbd set-link`.'],
    addresses: [`The node addresses on this link, ${ADDRESSES}`],
  },
  ping: {
    address: ['An IP address outside the cluster that both nodes of a two-node cluster can reach.'],
  },
  heartbeat: {
    keepalive: ['The interval between heartbeats on each link.', '500ms, or 1s if deadtime exceeds 10s'],
    warntime: ['The time without a heartbeat after which a node is late. The other nodes prepare for a takeover, but take no action yet.', 'a third of deadtime, but at least twice keepalive'],
    deadtime: ['The time without a heartbeat on any link after which a node is declared dead.', '10s'],
    initdead: ['How long a node waits for the other nodes at startup.', 'twice deadtime'],
    restart_hold: ['How long to wait for a node whose daemon is restarting (`systemctl restart picket`) before declaring it dead. With `0`, the normal deadtime applies. Keep this below the `<watchdog>` timeout plus lease.', '30s, or three quarters of the `<watchdog>` timeout plus lease if that sum is 30s or less'],
    fast_death: ['Declare a node dead after warntime instead of deadtime if its kernel reports that the heartbeat port is closed.', 'no'],
    fast_failover: ['Fence a silent node before deadtime if its host does not respond and its BMC reports that the power is off or that the BMC timer is no longer fed.', 'yes, unless deadtime exceeds 10s'],
    udpport: ['The UDP port for heartbeats, and the TCP port for sessions. Watchdog leases also use the next UDP port.', String(DEFAULT_PORT)],
    auth: ['The path of the key file.', DEFAULT_AUTH],
    addresses: [`The node addresses if no \`<link>\` is defined, ${ADDRESSES}`],
  },
  cman: {
    two_node: ['Allow either node of a two-node cluster to continue alone after its peer is confirmed off. Further nodes must have no vote.', 'yes if there are exactly two nodes with one vote each'],
    expected_votes: ['Quorum requires more than half of this number. A value below the sum of all votes is rejected, because two partitions could then run the same services. With `two_node`, the value `1` that cman requires is accepted and has no effect.', "sum of the nodes' votes"],
    wait_for_all: ['Wait for both nodes when a two-node cluster starts. `no` is not supported yet and causes a warning. To end the wait, run `picket confirm-down NODE`.', 'same as `two_node`'],
    no_quorum_grace: ['How long a node leaves its services unchanged after it has lost both quorum and contact with a majority of the hosts.', 'deadtime'],
    no_quorum_policy: ['What happens after `no_quorum_grace`. `stop` stops the services, `freeze` leaves them running, and `self-fence` lets the `<watchdog>` reset the node.', '`stop`, or `freeze` with two nodes'],
    startup_fencing: ['When a cluster starts and has quorum, fence the nodes that do not join within initdead.', 'yes'],
  },
  witness: {
    address: ['The IP address of the host that runs `picket-witness`. It must not be a cluster node.'],
    port: ['The UDP port of the witness.', String(DEFAULT_PORT)],
    votes: ["The witness's votes. Must be less than the sum of the nodes' votes.", '1'],
    optional: ['Two nodes use the two-node rule while the witness is unreachable, and a sole survivor keeps running without it. Has no effect unless two nodes and the witness have one vote each, and any further node has none.', 'yes with two voting nodes'],
  },
  address: {
    link: ['The name of a `<link>` in `<heartbeat>`.', 'the only link'],
    ip: ['An IPv4 or IPv6 address. Host names are not resolved, because DNS may fail together with a node.'],
    port: ['The UDP and TCP port at this address.', '`udpport` of `<heartbeat>`'],
  },
  altname: {
    name: ["The node's address on cman's second ring. It defines a second link named `altname` if no `<link>` is declared and every node has an `<altname>` with an IP address."],
  },
  device: {
    name: ['The name of a `<fencedevice>`.'],
    action: ['The fence action. `reboot` powers the node off, verifies that it is off, and powers it on again.', 'inherited from the fencedevice, otherwise `reboot`'],
    option: ['The legacy name for `action`.'],
    timeout: ['The timeout for one call to the agent.', 'inherited from the fencedevice'],
  },
  unfence: {
    name: ['The name of a `<fencedevice>`.'],
    action: ['Always `on`, regardless of the action of the fencedevice.', '`on`'],
    option: ['The legacy name for `action`.'],
    timeout: ['The timeout for one call to the agent.', 'inherited from the fencedevice'],
  },
  method: {
    name: ["A name that is unique among the node's methods. The method `self` has no device: the node is confirmed off once its own `<watchdog>` must have reset it."],
  },
  clusternode: {
    name: ['The host name, as printed by `uname -n` on the node. Node names are case-insensitive everywhere.'],
    nodeid: ['A unique node ID. Never reuse it for another host.'],
    votes: ["The node's quorum votes.", '1'],
    address: ["The node's IP address, if there is only one link."],
    ignore_hardware: ['The RAID arrays, bond members and BMC sensors whose [faults](monitoring.md#hardware-warnings) are not reported, separated by commas.'],
  },
  fencedevice: {
    name: ['The name that `<device>` uses to refer to this device.'],
    agent: ['The fence agent: the built-in `fence_ipmi` or `fence_redfish_builtin`, a fence-agents program such as `fence_apc`, or an absolute path.'],
    action: ['The default action for each `<device>` that refers to this device.', '`reboot`'],
    option: ['The legacy name for `action`.'],
    timeout: ['The timeout for one call to the agent.', '60s'],
  },
  fence_daemon: {
    post_fail_delay: ['The delay before a lost node is fenced.', '0s'],
    post_join_delay: ['The additional delay after `initdead` before fencing a node that has not been seen since the cluster started. With `0s`, a node that has power is given 6 minutes after the other nodes have booted.', '0s'],
    fence_delay: ['How long the node with the lower fencing priority waits in a two-node fence race. With `auto`, Picket calculates the delay.', 'auto'],
    fence_check_interval: ['The interval between `status` checks of the fence devices.', '45s'],
    fence_loop_limit: ['Exclude a returning node if it and a member have fenced each other more than this many times within an hour. 0 disables the limit.', '3'],
    allow_none: ['Allow nodes without a fence method.', 'no'],
    clean_start: ['Disable fencing at startup. This is the inverse of `startup_fencing`.', 'no'],
  },
  notify: {
    program: ['A program to run for each event. It receives the event as JSON on standard input.'],
    url: ['An `http://` or `https://` URL that receives each event as JSON in a POST request. Use either this or `program`.'],
    events: ['Event names separated by spaces. `fence.*` matches all events with that prefix, and `*` matches all events.'],
    timeout: ['The timeout for one notification.', '10s'],
  },
  alert: {
    name: ['The name of the target in messages and commands.', 'its kind, such as `mail` or `slack`'],
    mail: ["Email addresses, separated by spaces. The mail is sent with the host's `/usr/sbin/sendmail`."],
    from: ['With `mail`, the address of the sender.', 'set by the mail server'],
    url: ['An `http://` or `https://` URL that receives each alert in a POST request.'],
    format: ['The format that `url` expects. It is required with `url`.'],
    token: ['With `url`, an access token, which is sent as `Authorization: Bearer`.'],
    program: ['A program to run for each alert. It receives the alert as JSON on standard input.'],
    severity: ['The lowest severity that is sent.', 'warning'],
    remind: ['The interval of reminders while a problem persists. `0` disables them.', '24h'],
    ping: ["The URL of a dead man's switch, which receives a GET request periodically."],
    interval: ['With `ping`, the time between two requests.', '1min'],
    timeout: ['The timeout for one delivery.', '10s'],
  },
  bmc_timer: {
    device: ["The kernel's IPMI device in /dev on each node, which `ipmi_devintf` provides.", IPMI_DEVICE],
  },
  watchdog: {
    device: ['The watchdog device on each node.', '/dev/watchdog'],
    timeout: ['The node is reset if its watchdog is not fed for this long. Must be a whole number of seconds.', '5s if `lease` has its default of 8s, otherwise 10s'],
    lease: ['How long a separate process keeps feeding the watchdog after a majority last acknowledged the node. The node survives a daemon stall or a network outage of almost `lease` + `timeout`, and the method `self` takes `lease` + 3 × `timeout`. Without a lease, the daemon itself feeds the watchdog, for `deadtime` + `no_quorum_grace`.', '8s, or none if `timeout` is set, or if `deadtime` or `no_quorum_grace` exceeds 10s'],
  },
  variable: {
    name: ['The name of the environment variable.'],
    value: ['Its value.'],
    secret: ['Its value, which is masked like a password.'],
    secret_content: ['The content of a file in base64, which is masked like a password. The variable is set to the path of a temporary copy.'],
  },
  backup: {
    to: ['The target: the absolute path of a directory, or `restic:REPOSITORY`.'],
    enabled: ['With `no`, only manual commands use these settings.', 'yes'],
    at: ['When a backup is due, as a calendar event of systemd.time(7).', BACKUP_DEFAULTS.at],
    timezone: ['The time zone of `at`, such as `Europe/Berlin`.', BACKUP_DEFAULTS.timezone],
    keep: ['The [backups to keep](backup.md#remove-old-backups) of each guest, or `all`.', BACKUP_DEFAULTS.keep],
    incremental: ['The largest number of incremental backups after a full one, in a directory.', BACKUP_DEFAULTS.incremental],
    rate: ['The limit for reading the disks, per second and node, such as `100M`.', 'no limit'],
    scratch: ['The directory for [scratch space](backup.md#scratch-space).', "the guest's pool"],
    mountpoint: ['The mount point of the target. While it is not mounted, backups fail.'],
    after: ['A shell command that runs once after the backups, unless all have failed.'],
  },
  failoverdomainnode: {
    name: ['The name of a node.'],
    priority: ['The preference for this node, from 1 (first choice) to 100 (last choice). Applies only to ordered domains.', '100'],
  },
  failoverdomain: {
    name: ['The domain name (case-insensitive).'],
    ordered: ['Prefer nodes according to their `priority`.', 'no'],
    restricted: ['Run the services only on nodes in this domain.', 'no'],
    nofailback: ['For services in this domain, `yes` is equivalent to `auto_failback="off"`, and `no` to `auto_failback="on"`.'],
    auto_failback: ['The failback policy for services in this domain.', 'inherited from `<rm>`'],
  },
  health: {
    name: ['The name that services use in `needs` to refer to this check.'],
    carrier: ['A network interface that must have carrier. A bridge passes if any of its ports has carrier, excluding guest ports.'],
    ping: ['An IP address that must respond to ping.'],
    script: ['A program that must exit with status 0.'],
    interval: ['The interval between checks.', '10s, or 1s for carrier'],
    timeout: ['The timeout for one check.', '5s'],
  },
  service: {
    name: ['The name. Commands refer to it as `service:NAME` or `vm:NAME`.'],
    domain: ['The failover domain. Without one, all nodes are equally preferred.'],
    nodes: ["The only nodes that may run the service, separated by spaces or commas. With more than two nodes, Picket's commands set it to the nodes that have the service's DRBD copies.", 'all nodes'],
    autostart: ['Start the service automatically. With `no`, it stays disabled until an operator enables it.', 'yes'],
    recovery: ['The response to a failure. `restart` restarts the service on the same node, and relocates it if that fails. `relocate` moves it immediately. `disable` disables it. `restart-disable` restarts it on the same node, and disables it if that fails.', 'restart'],
    on_stop_failure: ['The response to a failed stop. `block` waits for an operator. `fence` moves the other services off the node and then [fences it](services.md#fence-after-a-failed-stop).', 'block'],
    max_restarts: ['The number of restarts on the same node before the service is relocated. 0 means no limit.', '0'],
    restart_expire_time: ['How long a restart counts toward `max_restarts`. 0 means forever.', '0'],
    priority: ['Services with a higher priority start first, and their node is favored in a two-node fence race.', '0'],
    auto_failback: ['The failback policy for this service: `on`, `off` or `live`.', 'inherited from the domain, otherwise from `<rm>`'],
    failback_delay: ['How long the preferred node must have been a member before the service fails back.', 'inherited from `<rm>`'],
    exclusive: ['With `1` (or yes, or any positive number except 2), the service runs alone on its node. With `2`, it only prefers an empty node.', 'no'],
    depend: ['Services that must be running first, as `service:NAME` or `vm:NAME`, separated by spaces or commas. For a service with `instances="all"`, the dependency is on its instance on the same node.'],
    depend_mode: ['With `hard`, the service runs on the same node as its dependencies and stops when they stop. With `soft`, they only need to be running on some node when it starts.', 'hard'],
    keep_apart: ['Group names, separated by spaces or commas. Services that have a group in common never run on the same node.'],
    keep_together: ['Services with the same value always run on the same node.'],
    yields_to: ['Services with which this one never shares a node, as `service:NAME` or `vm:NAME`, separated by spaces or commas. If one of them needs its node, this service moves away or is stopped.'],
    needs: ['The `<health>` checks that a node must pass to run the service, separated by spaces or commas.'],
    weight: ['The load that the service represents when Picket chooses the least loaded node.', '1'],
    instances: ['With `all`, one instance named `service:NAME@NODE` runs on every node, or on every node that `nodes` and a restricted domain allow. Not available for guests.', '1'],
    __enforce_timeouts: ['Accepted for compatibility. Picket always enforces timeouts.', 'yes'],
  },
  action: {
    name: ["The action. rgmanager's `status` is treated as `monitor`."],
    depth: ['The check depth that these settings apply to. `*` means all depths.', '*'],
    interval: ['The interval between calls. 0 disables periodic calls.'],
    timeout: ["The timeout for one call. 0 selects the agent's default."],
  },
  meta: {
    __independent_subtree: ['With `1`, a failure restarts only this resource and its children. With `2` or `non-critical`, they stay stopped after a failure, and the service becomes `partial`.', 'no'],
    __max_restarts: ['The number of restarts of an independent resource allowed within `__restart_expire_time` before the service fails. Applies only if both values are greater than 0.', 'no limit'],
    __restart_expire_time: ['The time window for `__max_restarts`.'],
    __max_failures: ['The number of monitor failures tolerated within `__failure_expire_time`. Applies only if both values are greater than 0.', 'none'],
    __failure_expire_time: ['The time window for `__max_failures`.'],
    __enforce_timeouts: ['Accepted for compatibility. Picket always enforces timeouts.', 'yes'],
  },
  rm: {
    auto_failback: ['The default failback policy. With `on`, a service moves back to a preferred node. With `live`, it moves back only if that causes no downtime.', 'off'],
    failback_delay: ['How long the preferred node must have been a member before services fail back.', '60s'],
    status_poll_interval: ['Accepted for compatibility. Each resource is monitored at its own interval; see `<action>`.', `${RM_DEFAULTS.statusPollInterval / SECOND}s`],
    max_parallel: ['The maximum number of concurrent operations on one node. Live migrations are counted separately, and at most two run at a time.', String(RM_DEFAULTS.maxParallel)],
    overcommit: ["Limits the guests on a node to this multiple of the node's memory. Guests that do not fit wait. See [Memory](guests.md#memory).", '1.0'],
    on_network_loss: ["The response when a guest's network loses its uplink. `warn` reports it, and keeps other guests from moving there. `migrate` also migrates the guest live to a node that has an uplink. `ignore` disables the monitoring. See [Networks](guests.md#networks).", 'migrate'],
    network_probes: ["Test the guests' bridges with packets between the nodes. This uses one more MAC address per host and bridge. See [Network probes](guests.md#network-probes).", 'yes'],
    skip_network_probes: ['The bridges through which Picket sends no probes, separated by commas. Their carrier is still monitored. See [Network probes](guests.md#network-probes).'],
    trial_interval: ["How often each guest's trial start is repeated on its standby nodes. With `never`, it runs only after a change. See [Trial starts](guests.md#trial-starts).", '6h'],
    verify_interval: ['The time between two comparisons of the copies of each DRBD resource. See [Verify the copies](disks.md#verify-the-copies).', '720h'],
    read_as: ["Selects Picket's or rgmanager's semantics for `priority`, `exclusive`, `depend` and a missing `nofailback`. See [Picket or rgmanager](#picket-or-rgmanager).", '`rgmanager` in a file without `<heartbeat>`, otherwise `picket`'],
    disabled: ['`yes` is rejected, because it marks a cluster that was managed by Pacemaker instead of rgmanager.', 'no'],
  },
};
