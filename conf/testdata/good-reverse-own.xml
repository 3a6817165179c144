<!-- One file, outer at one meeting place and inner at another. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>public</name>
    <accept>ws://localhost:8000/</accept>
    <connect>ws://office/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>wss://edge.test/tunnel</kz:reverse>
      <kz:reverse.from>Branch Office, north.test</kz:reverse.from>
    </connect-options>
  </service>
  <service>
    <name>directory</name>
    <accept>ssl://people.test:636</accept>
    <connect>tcp://10.0.0.8:389</connect>
    <type>proxy</type>
    <accept-options>
      <kz:reverse>ssl://top.test:7000</kz:reverse>
      <kz:reverse.proxy>http://gate:hunter22@out.test:3128</kz:reverse.proxy>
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
