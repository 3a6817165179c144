<?xml version="1.0" encoding="UTF-8"?>
<!-- WebSocket in, tcp out: workloads proxy and idle-proxy. -->
<gateway-config>
  <service>
    <name>proxy</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <connect>tcp://127.0.0.1:21091</connect>
    <type>proxy</type>
  </service>
</gateway-config>
