<!-- Two nodes with fast failover, no watchdog, and a PDU as the second fence method. -->
<cluster name="fast" config_version="1">
  <heartbeat fast_failover="yes" keepalive="500ms" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="lan" ip="10.0.0.1"/>
      <fence><method name="ipmi"><device name="ipmi_n01"/></method><method name="pdu"><device name="pdu" outlet="1/1"/></method></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="lan" ip="10.0.0.2"/>
      <fence><method name="ipmi"><device name="ipmi_n02"/></method><method name="pdu"><device name="pdu" outlet="1/1"/></method></fence>
    </clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="ipmi_n01" agent="fence_sim" passwd="ipmi_n01"/>
    <fencedevice name="ipmi_n02" agent="fence_sim" passwd="ipmi_n02"/>
    <fencedevice name="pdu" agent="fence_sim" passwd="outlets"/>
  </fencedevices>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
