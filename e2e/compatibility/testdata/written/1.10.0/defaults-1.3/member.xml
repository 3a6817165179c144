<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site-api</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8111/api/</accept>
    <!-- The backend. -->
    <connect>http://127.0.0.1:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Adds that prefix to the backend's redirects, also behind another proxy: reference/redirects.md -->
      <kz:location.paths>back-end</kz:location.paths>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8111 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8111</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

  <service>
    <name>server-ws</name>
    <!-- The address that clients connect to. -->
    <accept>ws://0.0.0.0:8111/ws</accept>
    <!-- The backend. -->
    <connect>ws://127.0.0.1:4000/ws</connect>
    <type>proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8111 for a single address. Behind a load balancer: tls.md -->
      <ws.bind>8111</ws.bind>
    </accept-options>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
