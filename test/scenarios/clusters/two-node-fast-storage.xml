<!-- Two nodes with fast failover that are fenced from their storage. -->
<cluster name="fast" config_version="1">
  <heartbeat fast_failover="yes" keepalive="500ms" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="lan" ip="10.0.0.1"/>
      <fence><method name="scsi"><device name="scsi_n01"/></method></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="lan" ip="10.0.0.2"/>
      <fence><method name="scsi"><device name="scsi_n02"/></method></fence>
    </clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="scsi_n01" agent="fence_scsi" passwd="scsi_n01"/>
    <fencedevice name="scsi_n02" agent="fence_scsi" passwd="scsi_n02"/>
  </fencedevices>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
