<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>echo</name>
    <!-- The address that clients connect to. -->
    <accept>ws://localhost:8000/echo</accept>
    <!-- Echoes each message. To use a backend, change the type to proxy, and add above it
         <connect>tcp://HOST:PORT</connect>: recipes -->
    <type>echo</type>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
