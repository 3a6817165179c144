<?xml version="1.0" encoding="UTF-8"?>
<!-- Every service of the table of make benchpublish, in one gateway that mixed traffic can age. Give the certificate and the
     directory of files: -D store=FILE.pem -D pages=DIR. A comment that starts with a label holds what only some rows need. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">
  <!-- log: <kz:gateway><kz:access.log>${log}</kz:access.log></kz:gateway> -->
  <service>
    <name>proxy</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <accept>wss://127.0.0.2:21080/echo</accept>
    <connect>ws://127.0.0.1:21090/echo</connect>
    <type>proxy</type>
  </service>
  <service>
    <name>app</name>
    <accept>http://127.0.0.1:21080/app</accept>
    <accept>https://127.0.0.2:21080/app</accept>
    <connect>http://127.0.0.1:21090/app</connect>
    <type>http.proxy</type>
  </service>
  <service>
    <name>echo</name>
    <accept>ws://127.0.0.1:21080/self</accept>
    <accept>wss://127.0.0.2:21080/self</accept>
    <type>echo</type>
  </service>
  <service>
    <name>balancer</name>
    <accept>ws://127.0.0.1:21080/member</accept>
    <type>balancer</type>
  </service>
  <service>
    <name>member</name>
    <accept>ws://127.0.0.4:21080/member</accept>
    <balance>ws://127.0.0.1:21080/member</balance>
    <type>echo</type>
  </service>
  <service>
    <name>balancer-tls</name>
    <accept>wss://127.0.0.2:21080/member</accept>
    <type>balancer</type>
  </service>
  <service>
    <name>member-tls</name>
    <accept>wss://127.0.0.5:21080/member</accept>
    <balance>wss://127.0.0.2:21080/member</balance>
    <type>echo</type>
  </service>
  <!-- broadcast: <service>
    <name>broadcast</name>
    <accept>ws://127.0.0.1:21080/all</accept>
    <accept>wss://127.0.0.2:21080/all</accept>
    <connect>tcp://127.0.0.1:21091</connect>
    <type>broadcast</type>
    <properties><on.client.message>broadcast</on.client.message></properties>
  </service> -->
  <service>
    <name>page</name>
    <accept>http://127.0.0.1:21080/page/</accept>
    <connect>http://127.0.0.1:21093/page/</connect>
    <type>http.proxy</type>
  </service>
  <service>
    <name>origin</name>
    <accept>http://127.0.0.1:21080/origin/</accept>
    <connect>http://127.0.0.1:21094/origin/</connect>
    <type>http.proxy</type>
    <!-- gzip: <properties><kz:compression>on</kz:compression></properties> -->
  </service>
  <service>
    <name>tcp</name>
    <accept>tcp://127.0.0.3:21080</accept>
    <connect>tcp://127.0.0.1:21094</connect>
    <type>proxy</type>
  </service>
  <!-- udp: <service>
    <name>udp</name>
    <accept>udp://127.0.0.1:21080</accept>
    <connect>udp://127.0.0.1:21099</connect>
    <type>proxy</type>
  </service> -->
  <service>
    <name>file</name>
    <accept>http://127.0.0.1:21080/file/</accept>
    <type>directory</type>
    <properties>
      <directory>file://${pages}</directory>
    </properties>
  </service>
  <service>
    <name>moved</name>
    <accept>http://127.0.0.1:21080/moved/</accept>
    <type>http.redirect</type>
    <properties>
      <location>http://127.0.0.4:21080/member</location>
      <status-code>302</status-code>
    </properties>
  </service>
  <security>
    <keystore>
      <type>PEM</type>
      <file>${store}</file>
    </keystore>
  </security>
</gateway-config>
