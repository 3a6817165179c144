<?xml version="1.0" encoding="UTF-8"?>
<!-- Fan-out of what a tcp back end sends, and of what clients send: workloads
     broadcast and broadcast-tcp. -->
<gateway-config>
  <service>
    <name>broadcast</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <connect>tcp://127.0.0.1:21092</connect>
    <type>broadcast</type>
    <properties>
      <on.client.message>broadcast</on.client.message>
    </properties>
  </service>
</gateway-config>
