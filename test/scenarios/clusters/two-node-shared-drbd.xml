<!-- Two nodes that both write one DRBD device, with a cluster file system and two guests on it. -->
<cluster name="two-node-shared-drbd" config_version="1">
  <heartbeat keepalive="1s" warntime="4s" deadtime="10s" initdead="20s" auth="/etc/picket/authkey">
    <link name="bcn"/>
    <link name="sn"/>
  </heartbeat>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="bcn" ip="10.0.0.1"/>
      <address link="sn" ip="10.1.0.1"/>
      <fence><method name="ipmi"><device name="ipmi_n01"/></method></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="bcn" ip="10.0.0.2"/>
      <address link="sn" ip="10.1.0.2"/>
      <fence><method name="ipmi"><device name="ipmi_n02"/></method></fence>
    </clusternode>
  </clusternodes>
  <fencedevices>
    <fencedevice name="ipmi_n01" agent="fence_sim" passwd="secret" timeout="20s"/>
    <fencedevice name="ipmi_n02" agent="fence_sim" passwd="secret" timeout="20s"/>
  </fencedevices>
  <rm failback_delay="30s">
    <service name="storage" instances="all"><drbd name="r0" resource="r0" shared="yes"/><simfs name="images"/></service>
    <service name="web" depend="service:storage"><simguest name="web"/></service>
    <service name="mail" depend="service:storage"><simguest name="mail"/></service>
  </rm>
</cluster>
