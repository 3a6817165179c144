<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>mqtt</name>
    <!-- What clients connect to. -->
    <accept>ws://localhost:8101/</accept>
    <!-- What is behind the gateway. Clients for browsers and Node: recipes/mqtt.md -->
    <connect>tcp://127.0.0.1:1883</connect>
    <type>proxy</type>
    <cross-site-constraint>
      <!-- Pages of this site may connect, besides those of the gateway's own address: security.md -->
      <allow-origin>https://www.example.com</allow-origin>
    </cross-site-constraint>
  </service>

</gateway-config>
