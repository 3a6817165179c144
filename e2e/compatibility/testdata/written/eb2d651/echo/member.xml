<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>echo</name>
    <!-- What clients connect to. -->
    <accept>ws://localhost:8000/echo</accept>
    <!-- Answers each message with the same. For a server behind the gateway write proxy, and above it
         <connect>tcp://HOST:PORT</connect>: recipes -->
    <type>echo</type>
    <!-- Pages of other web sites are refused. To let one connect:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
