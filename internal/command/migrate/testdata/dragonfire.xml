<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns="http://xmlns.kaazing.com/gateway-config/dragonfire">

  <properties>
    <property><name>host</name><value>localhost</value></property>
    <property><name>port</name><value>8000</value></property>
  </properties>

  <!-- Written for a gateway of 2009: of two management blocks the last one counts. -->
  <management>
    <accept>jmx://localhost:2021/</accept>
  </management>
  <management>
    <accept>jmx://localhost:2020/</accept>
    <auth-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </auth-constraint>
  </management>

  <!-- The firewall sends what arrives for the public name to this address. -->
  <network>
    <address-mapping>
      <internal-address>127.0.0.1:${port}</internal-address>
      <external-address>${host}:${port}</external-address>
    </address-mapping>
  </network>

  <service>
    <accept>ws://${host}:${port}/echo</accept>
    <type>echo</type>
  </service>

</gateway-config>
