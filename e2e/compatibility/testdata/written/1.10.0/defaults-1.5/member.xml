<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8112/</accept>
    <!-- The backend. -->
    <connect>http://127.0.0.1:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Spreads clients over the servers. For sticky sessions and health checks: load-balancing.md -->
      <kz:connect.policy>round-robin</kz:connect.policy>
      <!-- The gateway sets this cookie, which keeps each client on one server, the same at every member: load-balancing.md -->
      <kz:connect.cookie>sid</kz:connect.cookie>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8112 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8112</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
    <cross-site-constraint>
      <!-- An allowed origin, in addition to the gateway's own: security.md -->
      <allow-origin>https://www.example.com</allow-origin>
      <allow-methods>*</allow-methods>
      <allow-headers>*</allow-headers>
    </cross-site-constraint>
  </service>

</gateway-config>
