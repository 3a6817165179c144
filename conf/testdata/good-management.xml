<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway">
  <properties>
    <property><name>gateway.hostname</name><value>localhost</value></property>
    <property><name>gateway.base.port</name><value>8000</value></property>
  </properties>
  <service>
    <name>commandcenter-directory</name>
    <accept>http://${gateway.hostname}:${gateway.base.port}/commandcenter</accept>
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
      <welcome-file>index.html</welcome-file>
    </properties>
    <realm-name>commandcenter</realm-name>
  </service>
  <service>
    <name>SNMP Management</name>
    <accept>ws://${gateway.hostname}:${gateway.base.port}/snmp</accept>
    <type>management.snmp</type>
    <realm-name>commandcenter</realm-name>
    <authorization-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </authorization-constraint>
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.base.port}</allow-origin>
    </cross-site-constraint>
  </service>
  <service>
    <name>JMX Management</name>
    <type>management.jmx</type>
    <properties>
      <connector.server.address>jmx://${gateway.hostname}:2020/</connector.server.address>
    </properties>
    <realm-name>commandcenter</realm-name>
    <authorization-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </authorization-constraint>
  </service>
  <security>
    <realm>
      <name>commandcenter</name>
      <description>Command Center</description>
      <authentication>
        <http-challenge-scheme>Application Basic</http-challenge-scheme>
        <login-modules>
          <login-module>
            <type>file</type>
            <success>required</success>
            <options><file>legacy/jaas-config.xml</file></options>
          </login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>
</gateway-config>
