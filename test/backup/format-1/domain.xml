<domain type='kvm'>
  <name>web0</name>
  <uuid>5f0c6e9a-3b1d-4c7e-9a52-0d8e7f6b4a21</uuid>
</domain>
