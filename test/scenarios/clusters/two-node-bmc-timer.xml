<!-- Two nodes that feed the timers of their BMCs. Node 1 runs web, so it has the higher fencing priority. -->
<cluster name="quick" config_version="1">
  <heartbeat keepalive="200ms" warntime="300ms" deadtime="2s" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
  <bmc_timer/>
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
