<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.2</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>edge1</name><value>127.0.0.2</value></property>
    <property><name>edge2</name><value>127.0.0.3</value></property>
    <property><name>key</name><value>tunnel.key</value></property>  <!-- the key file of the tunnels -->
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
    <connect>http://${public}:${port}/</connect>  <!-- the name that the inner gateways bind -->
    <type>http.proxy</type>  <!-- not proxy, and without kz:client.grace or kz:handover -->
    <accept-options>
      <!-- On one machine the edges share localhost. On several, instead:
      <tcp.bind>${member}:${port}</tcp.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
    <connect-options>
      <kz:reverse>ws://${public}:${port}/tunnel</kz:reverse>
      <kz:reverse.key>${key}</kz:reverse.key>
    </connect-options>
  </service>

</gateway-config>
