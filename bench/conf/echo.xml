<?xml version="1.0" encoding="UTF-8"?>
<!-- One echo service: workloads echo, handshake, idle and gc. -->
<gateway-config>
  <service>
    <name>echo</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <type>echo</type>
  </service>
</gateway-config>
