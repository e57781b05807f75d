<!-- Two nodes without fence devices, and a witness. The watchdog outlasts the lease of the vote. -->
<cluster name="two-node-self" config_version="1">
  <heartbeat keepalive="1s" warntime="4s" deadtime="10s" initdead="20s" auth="/etc/picket/authkey">
    <link name="bcn"/>
  </heartbeat>
  <cman no_quorum_policy="stop"/>
  <witness address="10.0.0.250"/>
  <watchdog timeout="30s"/>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="bcn" ip="10.0.0.1"/>
      <fence><method name="self"/></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="bcn" ip="10.0.0.2"/>
      <fence><method name="self"/></fence>
    </clusternode>
  </clusternodes>
  <rm>
    <service name="web"><sim name="web"/></service>
  </rm>
</cluster>
