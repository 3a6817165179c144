<?xml version="1.0" encoding="UTF-8"?>
<!--
  A cluster across the hosts of one network, which discover each other by multicast.
  Each host needs this file and the same cluster.key beside it, and starts with its own address:

    kzfast -config multicast.xml -D address=10.0.0.2

  README.md has the command that generates the key.
-->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <properties>
    <property><name>address</name><value>127.0.0.1</value></property>
    <!-- The name that clients use. Point it at all hosts in DNS. -->
    <property><name>public</name><value>gw.example.com</value></property>
  </properties>

  <!-- Open port 5942 between the hosts for TCP and UDP, and port 5943 for UDP.
       Most clouds have no multicast: list some members there instead, as member.xml does. -->
  <cluster>
    <name>example</name>
    <accept>tcp://${address}:5942</accept>
    <connect>udp://224.2.2.44:5943</connect>
    <kz:key-file>cluster.key</kz:key-file>
  </cluster>

  <!-- Both services listen on this host's address. The Host header selects between them. -->
  <service-defaults>
    <accept-options><ws.bind>${address}:8000</ws.bind></accept-options>
  </service-defaults>

  <service>
    <name>public</name>
    <accept>ws://${public}:8000/chat</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>chat</name>
    <accept>ws://${address}:8000/chat</accept>
    <balance>ws://${public}:8000/chat</balance>
    <type>echo</type>
  </service>

</gateway-config>
