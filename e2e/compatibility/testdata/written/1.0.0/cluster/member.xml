<?xml version="1.0" encoding="UTF-8"?>
<!-- Made by 'kzfast new'. After a change: 'kzfast check' this file, then 'kzfast reload'; connections stay open.
     Pages that are named here are in https://github.com/kzfast/kzfast/tree/main/docs; services.md lists all settings. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <properties>
    <!-- The address of this host. All hosts can have the same file: kzfast -config FILE -D member=ADDRESS -->
    <property><name>member</name><value>gw1.example.com</value></property>
  </properties>

  <cluster>
    <name>gateway</name>
    <accept>tcp://${member}:5942</accept>
    <!-- All hosts. A new one needs to be known to one of the others only. -->
    <connect>tcp://gw1.example.com:5942</connect>
    <connect>tcp://gw2.example.com:5942</connect>
    <!-- Keeps strangers out; the same file on all hosts: security.md -->
    <kz:key-file>cluster.key</kz:key-file>
  </cluster>

  <service-defaults>
    <accept-options>
      <!-- Where each host listens. Behind a load balancer: configuration.md -->
      <ws.bind>${member}:8104</ws.bind>
    </accept-options>
  </service-defaults>

  <!-- Clients connect here, on any host, and are served by any host: clients.md -->
  <service>
    <name>public</name>
    <accept>ws://gw.example.com:8104/chat</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>server</name>
    <accept>ws://${member}:8104/chat</accept>
    <!-- What is behind the gateway. -->
    <connect>ws://10.0.0.9:9000/chat</connect>
    <balance>ws://gw.example.com:8104/chat</balance>
    <type>proxy</type>
    <connect-options>
      <!-- The server is asked what the client asks, with its path, cookies and headers, and answers it. -->
      <kz:connect.request>client</kz:connect.request>
      <!-- The server sees the host that clients ask for, with which it may compare where a page comes from. Write back-end
           if it is there for its own name only. -->
      <kz:connect.host>public</kz:connect.host>
    </connect-options>
    <!-- Pages of other web sites are refused. To let one connect, write this here and in the balancer:
    <cross-site-constraint><allow-origin>https://www.example.com</allow-origin></cross-site-constraint> -->
  </service>

</gateway-config>
