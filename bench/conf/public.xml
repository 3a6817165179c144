<?xml version="1.0" encoding="UTF-8"?>
<!-- One of three members behind a public address, which answers by itself: workload public-echo. Start it with
     -D member=1, 2 and 3. At direct.example.com clients ask a member without a balancer. -->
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
    <name>echo</name>
    <accept>ws://127.0.0.${member}:21080/echo</accept>
    <balance>ws://public.example.com:21080/echo</balance>
    <type>echo</type>
  </service>
  <service>
    <name>direct</name>
    <accept>ws://direct.example.com:21080/echo</accept>
    <type>echo</type>
    <accept-options>
      <ws.bind>127.0.0.${member}:21080</ws.bind>
    </accept-options>
  </service>
</gateway-config>
