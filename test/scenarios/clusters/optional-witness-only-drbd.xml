<!-- Two nodes with a BMC and a watchdog each, and an optional witness. The only service uses DRBD. -->
<cluster name="optional-witness-only-drbd" config_version="1">
  <heartbeat keepalive="1s" warntime="4s" deadtime="10s" initdead="20s" auth="/etc/picket/authkey">
    <link name="bcn"/>
    <link name="sn"/>
  </heartbeat>
  <cman no_quorum_policy="stop"/>
  <witness address="10.0.0.250" optional="yes"/>
  <watchdog timeout="10s"/>
  <clusternodes>
    <clusternode name="node1" nodeid="1">
      <address link="bcn" ip="10.0.0.1"/>
      <address link="sn" ip="10.1.0.1"/>
      <fence>
        <method name="ipmi"><device name="ipmi_n01"/></method>
        <method name="self"/>
      </fence>
    </clusternode>
    <clusternode name="node2" nodeid="2">
      <address link="bcn" ip="10.0.0.2"/>
      <address link="sn" ip="10.1.0.2"/>
      <fence>
        <method name="ipmi"><device name="ipmi_n02"/></method>
        <method name="self"/>
      </fence>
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
  </rm>
</cluster>
