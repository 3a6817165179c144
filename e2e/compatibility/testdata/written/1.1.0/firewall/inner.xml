<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new', for the gateway behind the firewall: it opens no port, and connects to the outer one.
     Run it on several hosts, and clients get them in turn. After a change: 'kzfast check' this file, then 'kzfast reload'.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; begin with reverse.md. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>site</name>
    <!-- The name of the service: the same as the <connect> of the outer gateway. Nothing listens there. -->
    <accept>http://localhost:8106/</accept>
    <!-- The server, as this gateway reaches it. -->
    <connect>http://127.0.0.1:7001/</connect>
    <type>http.proxy</type>
    <accept-options>
      <!-- Where this gateway meets the outer one, and the key that both have. -->
      <kz:reverse>ws://localhost:8106/kzfast/tunnel</kz:reverse>
      <kz:reverse.key>reverse.key</kz:reverse.key>
    </accept-options>
    <connect-options>
      <!-- The server sees the host that clients ask for, with which it may compare where a page comes from. Write back-end
           if it is there for its own name only. -->
      <kz:connect.host>public</kz:connect.host>
      <!-- Without a line that names the gateway: nginx compresses nothing for those who send one. -->
      <kz:connect.via>disabled</kz:connect.via>
    </connect-options>
  </service>

</gateway-config>
