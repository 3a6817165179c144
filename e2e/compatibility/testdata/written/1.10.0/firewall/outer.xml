<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>http://localhost:8106/</accept>
    <!-- The name of the service behind the firewall: the same as the <accept> in inner.xml. It is never resolved. -->
    <connect>http://localhost:8106/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Passes the client's IP address and scheme (http) in X-Forwarded-For, X-Forwarded-Proto and related headers. -->
      <use-forwarded>inject</use-forwarded>
      <!-- Passes the client's IP address, in place of a forged one. -->
      <kz:client.ip.header>X-Real-IP</kz:client.ip.header>
    </properties>
    <connect-options>
      <!-- The tunnel endpoint that the inner gateway connects to, and the shared key: reverse.md -->
      <kz:reverse>ws://localhost:8106/kzfast/tunnel</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
      <!-- Forwards the client's request to the inner gateway. -->
      <kz:connect.host>public</kz:connect.host>
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
