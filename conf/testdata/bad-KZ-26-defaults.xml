<gateway-config kz:defaults="2.0">
  <service>
    <name>echo</name>
    <accept>ws://localhost:8000/echo</accept>
    <type>echo</type>
  </service>
</gateway-config>
