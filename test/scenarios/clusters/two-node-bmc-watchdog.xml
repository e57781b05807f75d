<!-- Two nodes with short times, each of which feeds the watchdog of its BMC. Node 1 has web, and goes first in a race. -->
<cluster name="quick" config_version="1">
  <heartbeat keepalive="200ms" warntime="300ms" deadtime="2s" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
  <watchdog device="/dev/watchdog-bmc" timeout="30s"/>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="lan" ip="10.0.0.1"/>
      <fence><method name="ipmi"><device name="ipmi_n01"/></method></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="lan" ip="10.0.0.2"/>
      <fence><method name="ipmi"><device name="ipmi_n02"/></method></fence>
    </clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="ipmi_n01" agent="fence_sim"/>
    <fencedevice name="ipmi_n02" agent="fence_sim"/>
  </fencedevices>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
