<!-- Two nodes on two links; three guests prefer node1, and placement enforces memory. -->
<cluster name="two-node-memory" config_version="1">
  <heartbeat keepalive="500ms" warntime="1500ms" deadtime="3s" initdead="10s" auth="/etc/picket/authkey">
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
    <fencedevice name="ipmi_n01" agent="fence_sim" passwd="secret" timeout="20s"/>
    <fencedevice name="ipmi_n02" agent="fence_sim" passwd="secret" timeout="20s"/>
  </fencedevices>
  <rm overcommit="1.0">
    <failoverdomains>
      <failoverdomain name="prefer_n01" ordered="1" nofailback="1">
        <failoverdomainnode name="node1" priority="1"/>
        <failoverdomainnode name="node2" priority="2"/>
      </failoverdomain>
    </failoverdomains>
    <service name="ci" domain="prefer_n01" priority="1"><simguest name="ci" memory="4096"/></service>
    <service name="web" domain="prefer_n01" priority="2"><simguest name="web" memory="4096"/></service>
    <service name="db" domain="prefer_n01" priority="3"><simguest name="db" memory="4096"/></service>
  </rm>
</cluster>
