<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service>
    <name>site</name>
    <accept>http://localhost:8000/</accept>
    <connect>http://localhost:9000/</connect>
    <type>http.proxy</type>
    <properties>
      <kz:handover>resume</kz:handover>
    </properties>
    <connect-options>
      <kz:connect.policy>round-robin</kz:connect.policy>
    </connect-options>
    <kz:reverse>wss://localhost:8443/tunnels</kz:reverse>
  </service>
</gateway-config>
