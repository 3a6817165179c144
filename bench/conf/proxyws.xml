<?xml version="1.0" encoding="UTF-8"?>
<!-- WebSocket in, WebSocket out, what nginx and HAProxy do: workloads proxy, proxy-packed and idle-proxy. -->
<gateway-config>
  <service>
    <name>proxy</name>
    <accept>ws://127.0.0.1:21080/echo</accept>
    <connect>ws://127.0.0.1:21090/echo</connect>
    <type>proxy</type>
  </service>
</gateway-config>
