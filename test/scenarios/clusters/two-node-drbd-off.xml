<!-- Like two-node-drbd.xml, but a fenced node stays off until an operator powers it on. -->
<cluster name="two-node-drbd" config_version="1">
  <heartbeat keepalive="1s" warntime="4s" deadtime="10s" initdead="20s" auth="/etc/picket/authkey">
    <link name="bcn"/>
    <link name="sn"/>
  </heartbeat>
  <cman two_node="1" expected_votes="1"/>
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
    <fencedevice name="ipmi_n01" agent="fence_sim" passwd="secret" timeout="20s" action="off"/>
    <fencedevice name="ipmi_n02" agent="fence_sim" passwd="secret" timeout="20s" action="off"/>
  </fencedevices>
  <rm failback_delay="10s">
    <failoverdomains>
      <failoverdomain name="prefer_n01" ordered="1">
        <failoverdomainnode name="node1" priority="1"/>
        <failoverdomainnode name="node2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="web" domain="prefer_n01" auto_failback="live"><drbd name="web" resource="r0"/><simguest name="web"/></service>
    <service name="mail"><drbd name="mail" resource="r1"/><simguest name="mail"/></service>
  </rm>
</cluster>
