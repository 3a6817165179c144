<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8109/</accept>
    <!-- The backend. -->
    <connect>http://127.0.0.1:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- A backend gets clients while it responds at this path with 2xx: load-balancing.md -->
      <kz:connect.probe>/health</kz:connect.probe>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
      <kz:compression>on</kz:compression>
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8109 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8109</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

  <kz:gateway>
    <!-- Serves /health, /ready and /metrics without authentication, so keep this port private: monitoring.md -->
    <kz:probe.listen>9001</kz:probe.listen>
    <kz:probe.metrics>enabled</kz:probe.metrics>
    <kz:access.log>stdout</kz:access.log>
  </kz:gateway>

</gateway-config>
