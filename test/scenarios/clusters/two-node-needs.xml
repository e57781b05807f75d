<!-- Two nodes with storage that needs the network, and a guest that depends on it indirectly. -->
<cluster name="two-node-needs" config_version="1">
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
    <health name="uplink" ping="10.0.0.254" interval="5s" timeout="2s"/>
    <service name="nfs" instances="all" needs="uplink"><sim name="nfs"/></service>
    <service name="pool" instances="all" depend="service:nfs"><sim name="pool"/></service>
    <service name="guest" domain="prefer_n01" depend="service:pool"><sim name="guest"/></service>
  </rm>
</cluster>
