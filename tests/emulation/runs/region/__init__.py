"""An emulated AWS region on this host, in which each EC2 instance really boots from its user data.

The emulator stores the records. Up to twice a second, `loop` reconciles machines, routes, DNS names and load balancers
with those records. Everything runs in namespaces that are removed when the command exits (`sandbox`). There is no
bridge: every packet passes the region's router, so an address works only while EC2 has it assigned.
"""
