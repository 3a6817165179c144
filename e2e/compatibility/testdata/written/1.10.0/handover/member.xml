<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>server</name>
    <!-- The address that clients connect to. -->
    <accept>ws://localhost:8107/</accept>
    <!-- The backend. -->
    <connect>ws://127.0.0.1:7002/</connect>
    <connect>ws://127.0.0.1:7003/</connect>
    <type>proxy</type>
    <properties>
      <!-- Spreads clients over the servers. For sticky sessions and health checks: load-balancing.md -->
      <kz:connect.policy>least-connections</kz:connect.policy>
      <!-- WebSocket clients stay connected while a server restarts: zero-downtime.md -->
      <kz:handover>resume</kz:handover>
    </properties>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
