<gateway-config xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>echo</name>
    <accept>ws://example.com:8001/echo</accept>
    <type>echo</type>
  </service>
  <kz:gateway>
    <kz:rebalance.clients>all</kz:rebalance.clients>
  </kz:gateway>
</gateway-config>
