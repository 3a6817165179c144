<?xml version="1.0" encoding="UTF-8"?>
<!--
  A cluster on one machine. Every member starts from this file, with a number from 1 to 9:

    kzfast -config member.xml
    kzfast -config member.xml -D n=2
    kzfast -config member.xml -D n=3
    kzfast client -n 3 ws://localhost:8000/chat
-->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <properties>
    <property><name>n</name><value>1</value></property>
  </properties>

  <!-- A member joins through any seed that is running, and learns of the others by gossip.
       Without a key, any process on this machine can join, and commands such as reload reach only one member.
       Set one in the variable KZFAST_CLUSTER_KEY, or with kz:key-file as in multicast.xml. -->
  <cluster>
    <name>example</name>
    <accept>tcp://127.0.0.1:594${n}</accept>
    <connect>tcp://127.0.0.1:5941</connect>
    <connect>tcp://127.0.0.1:5942</connect>
    <connect>tcp://127.0.0.1:5943</connect>
  </cluster>

  <!-- The public address. All members share its port, and each of them balances clients. -->
  <service>
    <name>public</name>
    <accept>ws://localhost:8000/chat</accept>
    <type>balancer</type>
    <properties><kz:balancer.policy>least-connections</kz:balancer.policy></properties>
    <accept-options><kz:tcp.reuse.port>enabled</kz:tcp.reuse.port></accept-options>
    <!-- Web pages from other origins get 403. -->
    <cross-site-constraint><allow-origin>http://localhost:3000</allow-origin></cross-site-constraint>
  </service>

  <!-- This member's own address, to which the balancer sends clients. It echoes their messages. -->
  <service>
    <name>chat</name>
    <accept>ws://127.0.0.1:801${n}/chat</accept>
    <balance>ws://localhost:8000/chat</balance>
    <type>echo</type>
    <cross-site-constraint><allow-origin>http://localhost:3000</allow-origin></cross-site-constraint>
  </service>

  <!-- On one machine, each member's own port has to differ from the public one. -->
  <kz:gateway><kz:balance.port-mapping>allowed</kz:balance.port-mapping></kz:gateway>

</gateway-config>
