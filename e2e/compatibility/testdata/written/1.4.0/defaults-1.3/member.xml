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
      <!-- Passes the client's IP address and scheme (http) in X-Forwarded-For, X-Forwarded-Proto and related headers. -->
      <use-forwarded>inject</use-forwarded>
      <!-- Passes the client's IP address, in place of a forged one. -->
      <kz:client.ip.header>X-Real-IP</kz:client.ip.header>
      <!-- Passes the prefix that is stripped from the path, in place of a forged one. -->
      <kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8111 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8111</http.bind>
    </accept-options>
    <connect-options>
      <!-- Passes on the client's Host header, which the backend may compare with Origin. Use back-end
           if the backend only serves its own host name. -->
      <kz:connect.host>public</kz:connect.host>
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
      <!-- Passes the client's IP address, in place of a forged one. -->
      <kz:client.ip.header>X-Real-IP</kz:client.ip.header>
      <!-- Passes the prefix that is stripped from the path, in place of a forged one. -->
      <kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <accept-options>
      <!-- A client that sends a larger message is closed with 1009. -->
      <ws.maximum.message.size>32m</ws.maximum.message.size>
      <!-- Listens on all addresses of this host; use ADDRESS:8111 for a single address. Behind a load balancer: tls.md -->
      <ws.bind>8111</ws.bind>
    </accept-options>
    <connect-options>
      <!-- Forwards the client's path, query, cookies and headers to the backend, which accepts or rejects the handshake. -->
      <kz:connect.request>client</kz:connect.request>
      <!-- Passes on the client's Host header, which the backend may compare with Origin. Use back-end
           if the backend only serves its own host name. -->
      <kz:connect.host>public</kz:connect.host>
    </connect-options>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

  <kz:gateway>
    <kz:log.timestamps>enabled</kz:log.timestamps>
  </kz:gateway>

</gateway-config>
