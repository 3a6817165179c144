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
      <https.bind>${member}:443</https.bind>
    </accept-options>
  </service-defaults>

  <service>
    <name>site</name>
    <!-- What clients connect to. -->
    <accept>https://gw.example.com/</accept>
    <!-- What is behind the gateway. -->
    <connect>http://10.0.0.9:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <!-- Tells the site in X-Forwarded-For, X-Forwarded-Proto and others who asks, and that it was by https. -->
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

  <security>
    <!-- Certificates come from Let's Encrypt, whose terms you agree to with this line: tls.md -->
    <kz:acme/>
  </security>

</gateway-config>
