<?xml version="1.0" encoding="UTF-8"?>
<!-- A single gateway of a warehouse, with three settings that kzfast ignores. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway">
  <properties>
    <property><name>host</name><value>localhost</value></property>
    <property><name>port</name><value>8080</value></property>
  </properties>

  <service>
    <name>orders</name>
    <accept>ws://${host}:${port}/orders</accept>
    <connect>tcp://127.0.0.1:5672</connect>
    <type>amqp.proxy</type>
    <properties>
      <service.domain>warehouse.example.com</service.domain>
      <encryption.key.alias>cookies</encryption.key.alias>
    </properties>
    <realm-name>staff</realm-name>
  </service>

  <service>
    <name>echo</name>
    <description>Lets a scanner test its connection</description>
    <accept>ws://${host}:${port}/echo</accept>
    <type>echo</type>
    <cross-site-constraint><allow-origin>*</allow-origin></cross-site-constraint>
  </service>

  <service>
    <name>pages</name>
    <accept>http://${host}:${port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/base</directory>
      <welcome-file>start.html</welcome-file>
      <error-pages-directory>/errors</error-pages-directory>
      <options>indexes</options>
      <location><patterns>**/*</patterns><cache-control>max-age=60</cache-control></location>
    </properties>
  </service>

  <!-- No service needs the stores, and the trust store does not exist. -->
  <security>
    <keystore><type>JCEKS</type><file>keystore.db</file><password-file>keystore.pw</password-file></keystore>
    <truststore><file>missing.db</file></truststore>
    <realm>
      <name>staff</name>
      <description>Warehouse staff</description>
      <user-principal-class>com.example.warehouse.Employee</user-principal-class>
      <authentication>
        <http-challenge-scheme>Application Basic</http-challenge-scheme>
        <login-modules>
          <login-module><type>file</type><success>required</success><options><file>jaas-config.xml</file></options></login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>
</gateway-config>
