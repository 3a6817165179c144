<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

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
      <!-- A client that sends a larger message is closed with 1009. -->
      <ws.maximum.message.size>32m</ws.maximum.message.size>
      <!-- Listens on all addresses of this host; use ADDRESS:443 for a single address. Behind a load balancer: tls.md -->
      <wss.bind>443</wss.bind>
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

  <security>
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
    <kz:acme/>
  </security>

  <kz:gateway>
    <kz:log.timestamps>enabled</kz:log.timestamps>
  </kz:gateway>

</gateway-config>
