<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">
  <service><name>app</name><accept>https://app.test/</accept><connect>http://@APP/</connect><type>http.proxy</type>
    <accept-options><tcp.bind>@nosuch0:8443</tcp.bind></accept-options></service>
  <service><name>devices</name><accept>wss://app.test:9443/</accept><type>echo</type>
    <accept-options><tcp.bind>@nosuch0:9443</tcp.bind><ssl.verify-client>required</ssl.verify-client></accept-options></service>
  <cluster><name>site</name><accept>tcp://@nosuch0:5942</accept><connect>tcp://@APP</connect><kz:insecure>enabled</kz:insecure></cluster>
  <security><truststore><file>@DIR/ca.pem</file></truststore><kz:acme><kz:directory>https://@APP/acme</kz:directory><kz:storage>@DIR/certificates</kz:storage></kz:acme></security>
  <kz:gateway><kz:access.log>@DIR/access.log</kz:access.log></kz:gateway>
</gateway-config>
