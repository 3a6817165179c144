<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>mqtt</name>
    <!-- The address that clients connect to. -->
    <accept>ws://localhost:8101/</accept>
    <!-- The backend. Clients for browsers and Node: recipes/mqtt.md -->
    <connect>tcp://127.0.0.1:1883</connect>
    <type>proxy</type>
    <cross-site-constraint>
      <!-- An allowed origin, in addition to the gateway's own: security.md -->
      <allow-origin>https://www.example.com</allow-origin>
    </cross-site-constraint>
  </service>

</gateway-config>
