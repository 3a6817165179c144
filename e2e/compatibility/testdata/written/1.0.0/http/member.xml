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
    <properties>
      <!-- Tells the site in X-Forwarded-For, X-Forwarded-Proto and others who asks, and that it was by http. -->
      <use-forwarded>inject</use-forwarded>
    </properties>
    <connect-options>
      <!-- The server sees the host that clients ask for, with which it may compare where a page comes from. Write back-end
           if it is there for its own name only. -->
      <kz:connect.host>public</kz:connect.host>
      <!-- Without a line that names the gateway: nginx compresses nothing for those who send one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
