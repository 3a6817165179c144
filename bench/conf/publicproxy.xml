<?xml version="1.0" encoding="UTF-8"?>
<!-- One of three members behind a public address, each in front of a WebSocket back end: workloads public and idle-public.
     Start it with -D member=1, 2 and 3. -->
<gateway-config>
  <cluster>
    <name>bench</name>
    <accept>tcp://127.0.0.${member}:21085</accept>
    <connect>tcp://127.0.0.1:21085</connect>
    <connect>tcp://127.0.0.2:21085</connect>
    <connect>tcp://127.0.0.3:21085</connect>
  </cluster>
  <service>
    <name>balancer</name>
    <accept>ws://public.example.com:21080/echo</accept>
    <type>balancer</type>
    <accept-options>
      <ws.bind>127.0.0.${member}:21080</ws.bind>
    </accept-options>
  </service>
  <service>
    <name>proxy</name>
    <accept>ws://127.0.0.${member}:21080/echo</accept>
    <connect>ws://127.0.0.${member}:21090/echo</connect>
    <balance>ws://public.example.com:21080/echo</balance>
    <type>proxy</type>
  </service>
</gateway-config>
