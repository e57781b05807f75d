<!-- Two nodes with a production guest, and a test guest that yields to it and has a dependent. -->
<cluster name="two-node-yielding" config_version="1">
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
  <rm auto_failback="on" failback_delay="30s">
    <failoverdomains>
      <failoverdomain name="prefer_n01" ordered="1">
        <failoverdomainnode name="node1" priority="1"/>
        <failoverdomainnode name="node2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="test" yields_to="service:prod"><simguest name="test"/></service>
    <service name="report" depend="service:test"><sim name="report"/></service>
    <service name="prod" domain="prefer_n01"><simguest name="prod"/></service>
  </rm>
</cluster>
