<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>site</name>
    <accept>http://localhost:8000/</accept>
    <connect>http://localhost:9000/</connect>
    <type>http.proxy</type>
    <properties>
      <kz:outage>never</kz:outage>
    </properties>
    <connect-options>
      <kz:handover>resume</kz:handover>
    </connect-options>
    <kz:reverse>wss://localhost:8443/tunnels</kz:reverse>
  </service>
</gateway-config>
