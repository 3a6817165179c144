<!-- Options that reverse nothing. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">
  <service-defaults>
    <accept-options>
      <socks.mode>reverse</socks.mode>
    </accept-options>
  </service-defaults>
  <service>
    <name>wrong layer</name>
    <accept>ws://localhost:8000/a</accept>
    <connect>ws://office/</connect>
    <type>proxy</type>
    <connect-options>
      <pipe.transport>socks://localhost</pipe.transport>
      <socks.mode>reverse</socks.mode>
    </connect-options>
  </service>
  <service>
    <name>no layer</name>
    <accept>ws://localhost:8000/b</accept>
    <connect>pipe://office</connect>
    <type>proxy</type>
    <connect-options>
      <socks.mode>reverse</socks.mode>
      <socks.transport>ws://localhost:8000/in</socks.transport>
    </connect-options>
  </service>
  <service>
    <name>no place</name>
    <accept>pipe://office</accept>
    <type>echo</type>
    <accept-options>
      <kz:reverse.proxy>http://proxy:3128</kz:reverse.proxy>
    </accept-options>
  </service>
</gateway-config>
