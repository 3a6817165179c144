<gateway-config>
  <service>
    <name>site</name>
    <accept>http://localhost:8000/site/</accept>
    <connect>http://localhost:9000/</connect>
    <type>http.proxy</type>
    <properties><kz:handover>resume</kz:handover><kz:handover.wait>5 s</kz:handover.wait><kz:connect.policy>round-robin</kz:connect.policy></properties>
  </service>
</gateway-config>
