<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>server</name>
    <!-- What clients connect to. -->
    <accept>wss://localhost:8102/</accept>
    <!-- What is behind the gateway. -->
    <connect>tcp://127.0.0.1:7000</connect>
    <type>proxy</type>
    <!-- Pages of other web sites are refused. To let one connect:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

  <security>
    <!-- For development: clients must trust localhost-ca.pem. For a public name write <kz:acme/> instead: tls.md -->
    <keystore>
      <file>localhost.pem</file>
    </keystore>
  </security>

</gateway-config>
