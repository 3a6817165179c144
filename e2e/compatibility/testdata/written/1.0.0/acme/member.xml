<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>server</name>
    <!-- What clients connect to. -->
    <accept>wss://gw.example.com/chat</accept>
    <!-- What is behind the gateway. -->
    <connect>ws://127.0.0.1:7002/chat</connect>
    <type>proxy</type>
    <accept-options>
      <!-- Listens on all addresses of this host; write ADDRESS:443 for one. Behind a load balancer: configuration.md -->
      <wss.bind>443</wss.bind>
    </accept-options>
    <connect-options>
      <!-- The server is asked what the client asks, with its path, cookies and headers, and answers it. -->
      <kz:connect.request>client</kz:connect.request>
      <!-- The server sees the host that clients ask for, with which it may compare where a page comes from. Write back-end
           if it is there for its own name only. -->
      <kz:connect.host>public</kz:connect.host>
    </connect-options>
    <!-- Pages of other web sites are refused. To let one connect:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

  <security>
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
    <kz:acme/>
  </security>

</gateway-config>
