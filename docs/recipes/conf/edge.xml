<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.2</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>edge1</name><value>127.0.0.2</value></property>
    <property><name>edge2</name><value>127.0.0.3</value></property>
    <property><name>inner1</name><value>127.0.0.4</value></property>
    <property><name>inner2</name><value>127.0.0.5</value></property>
  </properties>

  <!-- An edge that stops sends its clients on at once if it knows of another. -->
  <cluster>
    <name>edge</name>
    <accept>tcp://${member}:5942</accept>
    <connect>tcp://${edge1}:5942</connect>
    <connect>tcp://${edge2}:5942</connect>
  </cluster>

  <service>
    <name>app</name>
    <accept>http://${public}:${port}/</accept>
    <connect>http://${inner1}:${port}/</connect>
    <connect>http://${inner2}:${port}/</connect>
    <type>http.proxy</type>  <!-- not proxy, and without kz:client.grace or kz:handover -->
    <properties>
      <kz:connect.policy>least-connections</kz:connect.policy>
    </properties>
    <accept-options>
      <!-- On one machine the edges share localhost. On several, instead:
      <tcp.bind>${member}:${port}</tcp.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

</gateway-config>
