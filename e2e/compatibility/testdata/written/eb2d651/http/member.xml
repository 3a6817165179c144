<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- What clients connect to. -->
    <accept>http://localhost:8103/</accept>
    <!-- What is behind the gateway. -->
    <connect>http://127.0.0.1:7001/</connect>
    <type>http.proxy</type>
  </service>

</gateway-config>
