<!-- HTTP is moved: the connects have no TLS, and two names share one meeting place. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
  <service-defaults>
    <connect-options>
      <http.transport>socks://back.test:1080</http.transport>
      <socks.mode>reverse</socks.mode>
      <socks.transport>wsn+ssl://back.test:1080/in</socks.transport>
      <ssl.verify-client>required</ssl.verify-client>
    </connect-options>
  </service-defaults>
  <service>
    <name>quotes</name>
    <accept>wss://front.test:9443/quotes</accept>
    <connect>wss://front.test:9443/quotes</connect>
    <type>proxy</type>
  </service>
  <service>
    <name>pages</name>
    <accept>https://front.test:9443/pages/</accept>
    <connect>https://front.test:9443/pages/</connect>
    <type>http.proxy</type>
    <connect-options>
      <socks.timeout>20 s</socks.timeout>
    </connect-options>
  </service>
  <security>
    <keystore>
      <file>legacy/keystore.db</file>
      <password-file>legacy/keystore.pw</password-file>
    </keystore>
    <truststore>
      <file>legacy/keystore.db</file>
    </truststore>
  </security>
</gateway-config>
