<?xml version="1.0" encoding="UTF-8"?>
<!-- The echo service over TLS: workloads echo-tls, idle-tls and flood. Give the certificate and its key: -D store=FILE.pem -->
<gateway-config>
  <service>
    <name>echo</name>
    <accept>wss://127.0.0.1:21080/echo</accept>
    <type>echo</type>
  </service>
  <security>
    <keystore>
      <type>PEM</type>
      <file>${store}</file>
    </keystore>
  </security>
</gateway-config>
