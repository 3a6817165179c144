<!-- test: -Dhttp.proxyHost=out.test -Dhttp.proxyPort=3128 -Dhttp.proxyUser=gate -Dhttp.proxyPassword=hunter22 -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
  <service>
    <name>ledger</name>
    <accept>pipe://Ledger</accept>
    <connect>tcp://10.0.0.5:7400</connect>
    <type>proxy</type>
    <properties>
      <prepared.connection.count>6</prepared.connection.count>
    </properties>
    <accept-options>
      <pipe.transport>socks://hub.test</pipe.transport>
      <socks.mode>reverse</socks.mode>
      <socks.transport>wsn+ssl://hub.test/meet</socks.transport>
      <ws.inactivity.timeout>40 s</ws.inactivity.timeout>
      <ssl.protocols>TLSv1.2</ssl.protocols>
      <socks.timeout>3 s</socks.timeout>
    </accept-options>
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
