<?xml version="1.0" encoding="UTF-8"?>
<!-- A balancer with one member, itself under another address: workload redirect. -->
<gateway-config>
  <service>
    <name>balancer</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <type>balancer</type>
  </service>
  <service>
    <name>echo</name>
    <accept>ws://127.0.0.2:21080/echo</accept>
    <balance>ws://127.0.0.1:21080/echo</balance>
    <type>echo</type>
  </service>
</gateway-config>
