<?xml version="1.0" encoding="UTF-8"?>
<!--
  A gateway in front of your own WebSocket or TCP server:

    kzfast -config backend.xml -D backend=ws://localhost:9000/socket
    kzfast -config backend.xml -D backend=tcp://localhost:9000

  For a cluster, give the service "chat" in member.xml or multicast.xml the same connect and type.
-->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <properties>
    <property><name>backend</name><value>ws://localhost:9000/chat</value></property>
  </properties>

  <service>
    <name>chat</name>
    <accept>ws://localhost:8080/chat</accept>
    <!-- Each client gets a backend connection of its own. -->
    <connect>${backend}</connect>
    <type>proxy</type>
  </service>

</gateway-config>
