<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; WebSockets stay open (exceptions: zero-downtime.md).
     The pages named below are in https://github.com/kzfast/kzfast/tree/main/docs; reference/configuration.md lists all settings. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>server</name>
    <!-- The address that clients connect to. -->
    <accept>wss://localhost:8102/</accept>
    <!-- The backend. -->
    <connect>tcp://127.0.0.1:7000</connect>
    <type>proxy</type>
    <!-- Pages from other origins are refused. To allow an origin:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

  <security>
    <!-- For development: clients must trust the CA in the -ca.pem file next to this one. For a public name, use <kz:acme/> instead: tls.md -->
    <keystore>
      <file>localhost.pem</file>
    </keystore>
  </security>

</gateway-config>
