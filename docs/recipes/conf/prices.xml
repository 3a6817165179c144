<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.2</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>feed</name><value>127.0.0.1:9000</value></property>
  </properties>

  <cluster>
    <name>prices</name>
    <accept>tcp://${member}:5942</accept>
    <connect>udp://224.2.2.44:${port}</connect>
  </cluster>

  <service-defaults>
    <accept-options>
      <!-- On one machine the members share localhost. On several, instead:
      <tcp.bind>${member}:${port}</tcp.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service-defaults>

  <service>
    <name>prices</name>
    <accept>sse://${public}:${port}/prices</accept>  <!-- EventSource -->
    <accept>ws://${public}:${port}/prices</accept>   <!-- WebSocket -->
    <type>balancer</type>
  </service>

  <service>
    <name>prices on this member</name>
    <accept>sse://${member}:${port}/prices</accept>
    <accept>ws://${member}:${port}/prices</accept>
    <connect>tcp://${feed}</connect>
    <balance>sse://${public}:${port}/prices</balance>
    <balance>ws://${public}:${port}/prices</balance>
    <type>broadcast</type>
    <properties>
      <kz:message.end>\n</kz:message.end>  <!-- each line is a price -->
      <kz:resume>16M</kz:resume>           <!-- of the latest prices are kept for clients that come back -->
    </properties>
  </service>

  <service>
    <name>page</name>
    <accept>http://${public}:${port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/</directory>  <!-- the folder web, beside conf -->
      <welcome-file>prices.html</welcome-file>
    </properties>
  </service>

</gateway-config>
