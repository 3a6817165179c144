<?xml version="1.0" encoding="UTF-8"?>
<!-- The proxy over TLS, in front of a WebSocket echo: workload echo-tls. Give the certificate and its key: -D store=FILE.pem -->
<gateway-config>
  <service>
    <name>proxy</name>
    <accept>wss://127.0.0.1:21080/echo</accept>
    <connect>ws://127.0.0.1:21090/echo</connect>
    <type>proxy</type>
  </service>
  <security>
    <keystore>
      <type>PEM</type>
      <file>${store}</file>
    </keystore>
  </security>
</gateway-config>
