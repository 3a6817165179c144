<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new', for the gateway behind the firewall: it opens no port, and connects to the outer one.
     Run it on several hosts to balance clients across them. After a change: 'kzfast check' this file, then 'kzfast reload'.
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; begin with reverse.md. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The name of the service: the same as the <connect> of the outer gateway. Nothing listens there. -->
    <accept>http://localhost:8106/</accept>
    <!-- The backend, as seen from this gateway. -->
    <connect>http://127.0.0.1:7001/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Passes the prefix that is stripped from the path, in place of a forged one. -->
      <kz:prefix.header>X-Forwarded-Prefix</kz:prefix.header>
    </properties>
    <accept-options>
      <!-- The tunnel endpoint of the outer gateway, and the shared key. -->
      <kz:reverse>ws://localhost:8106/kzfast/tunnel</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
    </accept-options>
    <connect-options>
      <!-- Passes on the client's Host header, which the backend may compare with Origin. Use back-end
           if the backend only serves its own host name. -->
      <kz:connect.host>public</kz:connect.host>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
