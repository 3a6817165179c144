<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns="http://xmlns.kaazing.org/2015/11/gateway">

  <properties>
    <property>
      <name>host</name>
      <value>localhost</value>
    </property>
    <property>
      <name>port</name>
      <value>8000</value>
    </property>
  </properties>

  <service>
    <name>pages</name>
    <accept>http://${host}:${port}/</accept>

    <type>directory</type>

    <properties>
      <directory>/base</directory>
      <welcome-file>index.html</welcome-file>
    </properties>

    <accept-options>
      <tcp.bind>${port}</tcp.bind>
    </accept-options>

    <realm-name>members</realm-name>
    <!--
    <authorization-constraint>
      <require-role>MEMBER</require-role>
    </authorization-constraint>
    -->
  </service>

  <service>
    <name>echo</name>
    <accept>ws://${host}:${port}/echo</accept>

    <type>echo</type>

    <accept-options>
      <tcp.bind>${port}</tcp.bind>
    </accept-options>
  </service>

  <security>
    <realm>
      <name>members</name>
      <description>Members</description>

      <authentication>
        <http-challenge-scheme>Application Basic</http-challenge-scheme>

        <login-modules>
          <login-module>
            <type>file</type>
            <success>required</success>
            <options>
              <file>users.xml</file>
            </options>
          </login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>

</gateway-config>
