<!-- Who may bind a name. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>no TLS</name>
    <accept>ws://localhost:8000/a</accept>
    <connect>ws://a/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>ws://localhost:9000/tunnel</kz:reverse>
      <kz:reverse.from>north.test</kz:reverse.from>
    </connect-options>
  </service>
  <service>
    <name>no TLS either</name>
    <accept>ws://localhost:8000/b</accept>
    <connect>ws://b/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>ws://localhost:9000/tunnel</kz:reverse>
      <ssl.verify-client>required</ssl.verify-client>
    </connect-options>
  </service>
  <service>
    <name>no keys</name>
    <accept>ws://localhost:8000/c</accept>
    <connect>ws://c/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>ws://localhost:9000/tunnel</kz:reverse>
      <kz:reverse.from>key:01</kz:reverse.from>
    </connect-options>
  </service>
  <service>
    <name>no key file</name>
    <accept>ws://localhost:8000/d</accept>
    <connect>ws://d/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>ws://localhost:9000/tunnel</kz:reverse>
      <kz:reverse.key>missing.key</kz:reverse.key>
    </connect-options>
  </service>
  <service>
    <name>no trust store</name>
    <accept>ws://localhost:8000/e</accept>
    <connect>ws://e/</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>wss://localhost:9443/tunnel</kz:reverse>
      <kz:reverse.from>north.test</kz:reverse.from>
    </connect-options>
  </service>
  <service>
    <name>disagrees</name>
    <accept>ws://localhost:8000/f</accept>
    <connect>ws://e</connect>
    <type>proxy</type>
    <connect-options>
      <kz:reverse>wss://localhost:9443/tunnel</kz:reverse>
    </connect-options>
  </service>
  <security>
    <keystore>
      <file>legacy/keystore.db</file>
      <password-file>legacy/keystore.pw</password-file>
    </keystore>
  </security>
</gateway-config>
