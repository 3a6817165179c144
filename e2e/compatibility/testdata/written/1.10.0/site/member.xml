<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service-defaults>
    <accept-options>
      <!-- These proxies may name the client's IP address, in X-Forwarded-For or Forwarded. -->
      <kz:trusted.proxies>10.0.0.0/8</kz:trusted.proxies>
    </accept-options>
  </service-defaults>

  <!-- The servers of several paths, with one health state and one drain for each: load-balancing.md -->
  <kz:pool>
    <name>app</name>
    <connect>http://127.0.0.1:3000</connect>
    <properties>
      <!-- Keeps each client IP address on one server, the same at every member. For cookies and other keys: load-balancing.md -->
      <kz:connect.policy>hash</kz:connect.policy>
      <kz:connect.hash>address</kz:connect.hash>
    </properties>
  </kz:pool>

  <service>
    <name>files</name>
    <!-- The address that clients connect to. A service with a longer path comes first. -->
    <accept>http://0.0.0.0:8108/</accept>
    <type>directory</type>
    <properties>
      <directory>file:///srv/app</directory>
      <!-- The page for the routes of a single-page app, which are not files. -->
      <kz:fallback>index.html</kz:fallback>
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8108 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8108</http.bind>
    </accept-options>
  </service>

  <service>
    <name>site-api</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8108/api</accept>
    <!-- The backend. -->
    <connect>pool://app/api</connect>
    <type>http.proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
      <!-- A client that loses its connection can continue its event stream or WebSocket for this long: resumable-streams.md -->
      <kz:client.grace>30s</kz:client.grace>
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8108 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8108</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

  <service>
    <name>site-ws</name>
    <!-- The address that clients connect to. -->
    <accept>http://0.0.0.0:8108/ws</accept>
    <!-- The backend. -->
    <connect>pool://app/ws</connect>
    <type>http.proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
      <!-- A client that loses its connection can continue its event stream or WebSocket for this long: resumable-streams.md -->
      <kz:client.grace>30s</kz:client.grace>
    </properties>
    <accept-options>
      <!-- Listens on all addresses of this host; use ADDRESS:8108 for a single address. Behind a load balancer: tls.md -->
      <http.bind>8108</http.bind>
    </accept-options>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
