<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <properties>
    <!-- The address of this host. All hosts can use the same file: kzfast -config FILE -D member=ADDRESS -->
    <property><name>member</name><value>gw1.example.com</value></property>
  </properties>

  <cluster>
    <name>gateway</name>
    <accept>tcp://${member}:5942</accept>
    <!-- All hosts. A new member only needs to reach one of them. -->
    <connect>tcp://gw1.example.com:5942</connect>
    <connect>tcp://gw2.example.com:5942</connect>
    <!-- Authenticates members and encrypts their traffic; use the same file on all hosts: security.md -->
    <kz:key-file>cluster.key</kz:key-file>
    <!-- Listens at all addresses of this member's name, or of the host if /etc/hosts maps the name to loopback: reference/host-network.md -->
    <kz:addresses>reachable</kz:addresses>
  </cluster>

  <service-defaults>
    <accept-options>
      <!-- Where each host listens. Behind a load balancer: tls.md -->
      <ws.bind>${member}:8104</ws.bind>
    </accept-options>
  </service-defaults>

  <!-- The public address. Every member accepts it, and balances clients across the cluster: clients.md -->
  <service>
    <name>public</name>
    <accept>ws://gw.example.com:8104/chat</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>server</name>
    <accept>ws://${member}:8104/chat</accept>
    <!-- The backend. -->
    <connect>ws://10.0.0.9:9000/chat</connect>
    <balance>ws://gw.example.com:8104/chat</balance>
    <type>proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <!-- Pages from other origins are refused. To allow an origin, add this here and in the balancer:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
