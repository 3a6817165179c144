<?xml version="1.0" encoding="UTF-8"?>
<!-- An echo service over TLS. README.md has the commands that generate its certificate and connect to it. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <service>
    <name>chat</name>
    <accept>wss://localhost:8443/chat</accept>
    <type>echo</type>
  </service>

  <security>
    <!-- The certificate chain and its key, relative to this file. A renewed file takes effect without a reload.
         For a public name on port 443, replace this element by <kz:acme/> to use Let's Encrypt. -->
    <kz:certificate>
      <kz:file>localhost.pem</kz:file>
    </kz:certificate>
  </security>

</gateway-config>
