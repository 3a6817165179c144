<?xml version="1.0" encoding="UTF-8"?>
<!-- The same fan-out for clients without WebSocket: workloads idle-sse and idle-wse. An echo for echo-wse. -->
<gateway-config>
  <service>
    <name>broadcast ws</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <connect>tcp://127.0.0.1:21092</connect>
    <type>broadcast</type>
  </service>
  <service>
    <name>broadcast sse</name>
    <accept>sse://127.0.0.1:21080/sse</accept>
    <connect>tcp://127.0.0.1:21092</connect>
    <type>broadcast</type>
  </service>
  <service>
    <name>echo</name>
    <accept>ws://127.0.0.1:21080/talk</accept>
    <type>echo</type>
  </service>
</gateway-config>
