<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8110/</accept>
    <!-- The backend. -->
    <connect>http://127.0.0.1:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8110 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8110</http.bind>
      <!-- This server admits or refuses each request: reference/forward-auth.md -->
      <kz:forward.auth>http://127.0.0.1:4180/</kz:forward.auth>
      <kz:forward.auth.headers>Remote-User</kz:forward.auth.headers>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

  <!-- The pages of the authentication server, which clients need before they have logged in. -->
  <service>
    <name>login-oauth2</name>
    <accept>http://0.0.0.0:8110/oauth2/</accept>
    <connect>http://127.0.0.1:4180/oauth2/</connect>
    <type>http.proxy</type>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8110 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8110</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
