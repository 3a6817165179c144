<!-- A pipe, at a meeting place beside an accept that asks for no certificate. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>ledger</name>
    <accept>tcp://127.0.0.1:7400</accept>
    <connect>pipe://Ledger</connect>
    <type>proxy</type>
    <properties>
      <prepared.connection.count>1</prepared.connection.count>
    </properties>
    <connect-options>
      <pipe.transport>socks://hub.test</pipe.transport>
      <socks.mode>reverse</socks.mode>
      <socks.transport>wss://hub.test/meet</socks.transport>
      <socks.ssl.verify-client>required</socks.ssl.verify-client>
      <ws.inactivity.timeout>40 s</ws.inactivity.timeout>
      <socks.timeout>3 s</socks.timeout>
    </connect-options>
  </service>
  <service>
    <name>clock</name>
    <accept>wss://hub.test/clock</accept>
    <type>echo</type>
    <accept-options>
      <tcp.bind>8443</tcp.bind>
      <ssl.protocols>TLSv1.3</ssl.protocols>
      <kz:trusted.proxies>10.1.0.0/16</kz:trusted.proxies>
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
