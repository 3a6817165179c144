<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.4</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>inner1</name><value>127.0.0.4</value></property>
    <property><name>inner2</name><value>127.0.0.5</value></property>
    <property><name>backend</name><value>127.0.0.1:9000</value></property>
    <property><name>key</name><value>tunnel.key</value></property>  <!-- the key file of the tunnels -->
  </properties>

  <!-- A client may return to either gateway, which relays it to the one that has its session. -->
  <cluster>
    <name>inner</name>
    <accept>tcp://${member}:5942</accept>
    <connect>tcp://${inner1}:5942</connect>
    <connect>tcp://${inner2}:5942</connect>
  </cluster>

  <service>
    <name>app</name>
    <accept>http://${public}:${port}/</accept>
    <connect>http://${backend}/</connect>
    <type>http.proxy</type>
    <properties>
      <kz:client.grace>30 s</kz:client.grace>
    </properties>
    <accept-options>
      <kz:reverse>ws://${public}:${port}/tunnel</kz:reverse>
      <kz:reverse.key>${key}</kz:reverse.key>
    </accept-options>
  </service>

</gateway-config>
