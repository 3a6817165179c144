<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
  <security>
    <keystore>
      <type>PEM</type>
      <file>legacy/keystore.db</file>
      <password-file>nowhere.pw</password-file>
    </keystore>
    <truststore>
      <file>users/jaas-config.xml</file>
    </truststore>
  </security>
  <service>
    <name>echo</name>
    <accept>wss://example.com:8443/echo</accept>
    <type>echo</type>
  </service>
</gateway-config>
