<!-- Two nodes without a fence device, a witness, and a guest on a DRBD device: a lost node counts as off by its watchdog. -->
<cluster name="two-node-drbd-self" config_version="1">
  <heartbeat keepalive="1s" warntime="4s" deadtime="10s" initdead="20s" auth="/etc/picket/authkey">
    <link name="bcn"/>
  </heartbeat>
  <cman no_quorum_policy="stop"/>
  <witness address="10.0.0.250"/>
  <watchdog timeout="10s"/>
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
    <failoverdomains>
      <failoverdomain name="prefer_n01" ordered="1" nofailback="1">
        <failoverdomainnode name="node1" priority="1"/>
        <failoverdomainnode name="node2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="web" domain="prefer_n01"><drbd name="web" resource="r0"/><simguest name="web"/></service>
  </rm>
</cluster>
