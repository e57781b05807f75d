<!-- Five nodes without fence devices. Each node is fenced only by its watchdog. -->
<cluster name="five-node-self" config_version="1">
  <heartbeat keepalive="500ms" auth="/etc/picket/authkey"><link name="lan"/></heartbeat>
  <cman no_quorum_policy="stop" no_quorum_grace="60s"/>
  <watchdog timeout="5s" lease="12s"/>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="lan" ip="10.0.0.1"/>
      <fence><method name="self"/></fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="lan" ip="10.0.0.2"/>
      <fence><method name="self"/></fence>
    </clusternode>
    <clusternode name="node3" nodeid="3">
      <address link="lan" ip="10.0.0.3"/>
      <fence><method name="self"/></fence>
    </clusternode>
    <clusternode name="node4" nodeid="4">
      <address link="lan" ip="10.0.0.4"/>
      <fence><method name="self"/></fence>
    </clusternode>
    <clusternode name="node5" nodeid="5">
      <address link="lan" ip="10.0.0.5"/>
      <fence><method name="self"/></fence>
    </clusternode>
  </clusternodes>
  <rm><service name="web"><sim name="web"/></service></rm>
</cluster>
