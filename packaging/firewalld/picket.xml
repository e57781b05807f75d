<?xml version="1.0" encoding="utf-8"?>
<service>
  <short>Picket</short>
  <description>Heartbeats and sessions between the nodes of a Picket cluster, and votes of its witness. DRBD, the lock manager and live migration require additional ports: see /usr/share/doc/picket/docs/install.md.</description>
  <port protocol="udp" port="694"/>
  <port protocol="udp" port="695"/>
  <port protocol="tcp" port="694"/>
</service>
