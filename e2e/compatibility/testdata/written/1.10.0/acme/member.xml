<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>server</name>
    <!-- The address that clients connect to. -->
    <accept>wss://gw.example.com/chat</accept>
    <!-- The backend. -->
    <connect>ws://127.0.0.1:7002/chat</connect>
    <type>proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:443 for a single address. Behind a load balancer: tls.md -->
      <wss.bind>443</wss.bind>
    </accept-options>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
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
      <http.bind>80</http.bind>
      <!-- If port 80 cannot be opened, the gateway warns and runs without it. -->
      <kz:bind.optional>enabled</kz:bind.optional>
    </accept-options>
  </service>

  <security>
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
    <kz:acme/>
  </security>

</gateway-config>
