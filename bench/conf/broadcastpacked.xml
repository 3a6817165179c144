<?xml version="1.0" encoding="UTF-8"?>
<!-- Fan-out of what clients send, to clients that compress: workload broadcast-packed. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>broadcast</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <connect>tcp://127.0.0.1:21092</connect>
    <type>broadcast</type>
    <properties>
      <on.client.message>broadcast</on.client.message>
    </properties>
    <accept-options>
      <kz:ws.compression>enabled</kz:ws.compression>
    </accept-options>
  </service>
</gateway-config>
