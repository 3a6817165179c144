<?xml version="1.0" encoding="UTF-8"?>
<!-- As the manual of 4.x writes it: its namespace ends in .com. -->
<gateway-config xmlns="http://xmlns.kaazing.com/2014/09/gateway">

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
    <description>What the web server had</description>
    <accept>http://${host}:${port}/</accept>

    <type>directory</type>

    <properties>
      <directory>/base</directory>
      <welcome-file>index.html</welcome-file>
      <options>indexes</options>
      <symbolic-links>follow</symbolic-links>
    </properties>
  </service>

  <service>
    <name>echo</name>
    <accept>ws://${host}:${port}/echo</accept>

    <type>echo</type>

    <cross-site-constraint>
      <allow-origin>*</allow-origin>
    </cross-site-constraint>
  </service>

  <service>
    <name>quotes</name>
    <accept>ws://${host}:${port}/quotes</accept>
    <connect>tcp://127.0.0.1:7001</connect>

    <type>proxy</type>

    <properties>
      <prepared.connection.count>5</prepared.connection.count>
    </properties>
  </service>

  <!-- The Command Center's way in. -->
  <service>
    <name>SNMP Management</name>
    <accept>ws://${host}:${port}/snmp</accept>

    <type>management.snmp</type>

    <realm-name>commandcenter</realm-name>

    <authorization-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </authorization-constraint>
  </service>

  <service>
    <name>update</name>
    <type>update.check</type>
  </service>

  <security>
    <realm>
      <name>commandcenter</name>
      <description>Command Center</description>

      <user-principal-class>com.example.Operator</user-principal-class>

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
