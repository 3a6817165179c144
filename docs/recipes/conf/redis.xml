<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.2</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>broker</name><value>127.0.0.1:6379</value></property>
  </properties>

  <cluster>
    <name>redis</name>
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
    <name>Redis</name>
    <accept>ws://${public}:${port}/redis</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>Redis on this member</name>
    <accept>ws://${member}:${port}/redis</accept>
    <connect>tcp://${broker}</connect>
    <balance>ws://${public}:${port}/redis</balance>
    <type>proxy</type>
  </service>

  <service>
    <name>page</name>
    <accept>http://${public}:${port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/</directory>  <!-- the folder web, beside conf -->
      <welcome-file>redis.html</welcome-file>
    </properties>
  </service>

</gateway-config>
