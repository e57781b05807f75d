<!-- Two nodes with fast failover and a post_fail_delay. -->
<cluster name="fast" config_version="1">
  <heartbeat fast_failover="yes" keepalive="500ms" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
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
    <fencedevice name="ipmi_n01" agent="fence_sim" passwd="ipmi_n01"/>
    <fencedevice name="ipmi_n02" agent="fence_sim" passwd="ipmi_n02"/>
  </fencedevices>
  <fence_daemon post_fail_delay="5s"/>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
