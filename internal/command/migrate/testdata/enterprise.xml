<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns="http://xmlns.kaazing.org/2014/09/gateway">

  <properties>
    <property><name>host</name><value>127.0.0.1</value></property>
    <property><name>port</name><value>8000</value></property>
    <property><name>gossip</name><value>5942</value></property>
  </properties>

  <cluster>
    <name>prices</name>
    <accept>tcp://127.0.0.1:${gossip}</accept>
    <connect>aws://security-group:5942/prices</connect>
    <connect-options>
      <aws.access-key-id>AKIAEXAMPLE</aws.access-key-id>
      <aws.secret-key>example</aws.secret-key>
    </connect-options>
  </cluster>

  <service>
    <name>echo</name>
    <accept>ws://${host}:${port}/echo</accept>
    <type>echo</type>
  </service>

  <service>
    <name>JMS</name>
    <accept>ws://${host}:${port}/jms</accept>
    <type>jms</type>
    <properties>
      <connection.factory.name>ConnectionFactory</connection.factory.name>
      <context.lookup.topic.format>dynamicTopics/%s</context.lookup.topic.format>
    </properties>
  </service>

  <service>
    <name>Kerberos</name>
    <accept>ws://${host}:${port}/kerberos5</accept>
    <connect>tcp://kdc.example.com:88</connect>
    <type>kerberos5.proxy</type>
  </service>

  <!-- From the DMZ: this gateway dials the outer one. -->
  <service>
    <name>shield</name>
    <accept>wss://shield.example.com:443/orders</accept>
    <connect>tcp://127.0.0.1:7001</connect>
    <type>proxy</type>
    <accept-options>
      <http.transport>socks://shield.example.com:1080</http.transport>
      <socks.mode>reverse</socks.mode>
    </accept-options>
  </service>

  <service>
    <name>by a SOCKS server</name>
    <accept>ws://${host}:${port}/stock</accept>
    <connect>tcp://10.0.0.4:7002</connect>
    <type>proxy</type>
    <connect-options>
      <tcp.transport>socks://10.0.0.1:1080</tcp.transport>
      <socks.mode>forward</socks.mode> <!-- the default -->
    </connect-options>
  </service>

  <service>
    <name>audit</name>
    <accept>ws://${host}:${port}/audit</accept>
    <type>audit-extension</type>
  </service>

</gateway-config>
