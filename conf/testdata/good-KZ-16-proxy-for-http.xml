<gateway-config>
  <service>
    <name>site</name>
    <accept>http://localhost:8000/site/</accept>
    <connect>http://localhost:9000/</connect>
    <type>proxy</type>
  </service>
</gateway-config>
