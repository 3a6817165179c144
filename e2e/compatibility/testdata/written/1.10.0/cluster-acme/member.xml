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
      <https.bind>${member}:443</https.bind>
    </accept-options>
  </service-defaults>

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>https://gw.example.com/</accept>
    <!-- The backend. -->
    <connect>http://10.0.0.9:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

  <!-- Redirects plain HTTP to TLS. The challenges of a certificate authority are answered first. -->
  <service>
    <name>redirect</name>
    <accept>http://gw.example.com/</accept>
    <type>http.redirect</type>
    <properties>
      <location>https://gw.example.com/</location>
      <kz:keep.path>on</kz:keep.path>
    </properties>
    <accept-options>
      <http.bind>${member}:80</http.bind>
      <!-- If port 80 cannot be opened, the gateway warns and runs without it. -->
      <kz:bind.optional>enabled</kz:bind.optional>
    </accept-options>
  </service>

  <security>
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
    <kz:acme/>
  </security>

</gateway-config>
