<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The address that clients connect to. -->
    <accept>http://localhost:8103/</accept>
    <!-- The backend. -->
    <connect>http://127.0.0.1:7001/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- To keep WebSocket clients connected while a server restarts, see zero-downtime.md for the modes and add:
      <kz:handover>resume</kz:handover> -->
    </properties>
    <connect-options>
      <!-- Sends no Via header, because nginx does not compress responses to requests that have one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
