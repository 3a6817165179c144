<?xml version="1.0" encoding="ISO-8859-1"?>
<gateway-config xmlns="http://xmlns.kaazing.com/gateway-config/excalibur">

  <properties>
    <property>
      <name>host</name>
      <value>localhost</value>
    </property>
    <property>
      <name>port</name>
      <value>8000</value>
    </property>
    <property>
      <name>feed</name>
      <value>50505</value>
    </property>
  </properties>

  <!-- Grüße vom Betrieb: ports 8000 and 2020 are open in the firewall. -->
  <management>
    <accept>jmx://${host}:2020/</accept>
    <realm-name>staff</realm-name>
    <auth-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </auth-constraint>
  </management>

  <session>
    <service-domain>${host}</service-domain>
    <authentication-scheme>Application Basic</authentication-scheme>
    <realm-name>staff</realm-name>
    <encryption-key-alias>session</encryption-key-alias>
    <inactivity-timeout>1800</inactivity-timeout>
  </session>

  <service>
    <accept>ws://${host}:${port}/echo</accept>
    <type>echo</type>
    <cross-site-constraint>
      <allow-origin>http://www.example.com</allow-origin>
    </cross-site-constraint>
  </service>

  <!-- Traders only. -->
  <service>
    <accept>ws://${host}:${port}/prices</accept>
    <type>proxy</type>
    <properties>
      <connect>tcp://127.0.0.1:7001</connect>
    </properties>

    <auth-constraint>
      <require-role>TRADER</require-role>
    </auth-constraint>
  </service>

  <service>
    <accept>sse://${host}:${port}/news</accept>
    <type>broadcast</type>
    <properties>
      <accept>udp://127.0.0.1:${feed}</accept>
    </properties>
  </service>

  <service>
    <accept>http://${host}:${port}/session</accept>
    <!-- keeps sessions alive -->
    <type>session</type>
  </service>

  <security>
    <realm>
      <name>staff</name>
      <description>Example Staff</description>

      <!-- the file comes first, then
           nobody else -->
      <login-module>
        <type>file</type>
        <success>required</success>
        <options>
          <file>users.xml</file>
        </options>
      </login-module>
    </realm>
  </security>

</gateway-config>
