<?xml version="1.0" encoding="UTF-8"?>
<!-- The balancer over TLS: workloads redirect-tls and redirect-tls-resumed. Give the certificate and its key: -D store=FILE.pem -->
<gateway-config>
  <service>
    <name>balancer</name>
    <accept>wss://127.0.0.1:21080/echo</accept>
    <type>balancer</type>
  </service>
  <service>
    <name>echo</name>
    <accept>wss://127.0.0.2:21080/echo</accept>
    <balance>wss://127.0.0.1:21080/echo</balance>
    <type>echo</type>
  </service>
  <security>
    <keystore>
      <type>PEM</type>
      <file>${store}</file>
    </keystore>
  </security>
</gateway-config>
