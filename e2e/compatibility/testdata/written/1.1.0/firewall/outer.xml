<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- What clients connect to. -->
    <accept>http://localhost:8106/</accept>
    <!-- The name of the service behind the firewall: the same as the <accept> in inner.xml. It is not looked up. -->
    <connect>http://localhost:8106/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Tells the site in X-Forwarded-For, X-Forwarded-Proto and others who asks, and that it was by http. -->
      <use-forwarded>inject</use-forwarded>
    </properties>
    <connect-options>
      <!-- Where the inner gateway connects, and the key that both have: reverse.md -->
      <kz:reverse>ws://localhost:8106/kzfast/tunnel</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
      <!-- The inner gateway is asked what the client asks. -->
      <kz:connect.host>public</kz:connect.host>
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
