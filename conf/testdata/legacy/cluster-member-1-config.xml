<?xml version="1.0" encoding="UTF-8"?>
<!-- Member 1 of a warehouse cluster. The balancers of the two members allow different origins, on purpose. -->
<gateway-config xmlns="http://xmlns.kaazing.com/2012/09/gateway">
  <properties>
    <property><name>node.hostname</name><value>member1.example.com</value></property>
    <property><name>gateway.ip.address</name><value>172.19.19.4</value></property>
    <property><name>cluster.port</name><value>5942</value></property>
    <property><name>gateway.hostname</name><value>example.com</value></property>
    <property><name>client.port</name><value>8001</value></property>
    <property><name>operator.port</name><value>8000</value></property>
  </properties>

  <cluster>
    <name>warehouse</name>
    <accept>tcp://${gateway.ip.address}:${cluster.port}</accept>
    <connect>udp://224.2.2.44:44444</connect>
  </cluster>

  <service>
    <name>echo</name>
    <description>Lets a scanner test its connection</description>
    <accept>ws://${node.hostname}:${client.port}/echo</accept>
    <balance>ws://${gateway.hostname}:${client.port}/echo</balance>
    <type>echo</type>
    <accept-options><tcp.bind>${gateway.ip.address}:${client.port}</tcp.bind></accept-options>
    <cross-site-constraint><allow-origin>http://${gateway.hostname}:${client.port}</allow-origin></cross-site-constraint>
  </service>
  <service>
    <name>public-echo</name>
    <accept>ws://${gateway.hostname}:${client.port}/echo</accept>
    <type>balancer</type>
    <accept-options><tcp.bind>${gateway.ip.address}:${client.port}</tcp.bind></accept-options>
    <cross-site-constraint><allow-origin>http://${gateway.hostname}:${client.port}</allow-origin></cross-site-constraint>
  </service>

  <!-- kzfast lacks this service type, so the balancer below has no target. -->
  <service>
    <name>orders</name>
    <accept>ws://${node.hostname}:${client.port}/orders</accept>
    <balance>ws://${gateway.hostname}:${client.port}/orders</balance>
    <type>jms</type>
    <properties>
      <env.java.naming.provider.url>
        tcp://broker.example.com:7676
      </env.java.naming.provider.url>
      <env.java.naming.factory.initial>com.example.warehouse.Naming</env.java.naming.factory.initial>
      <connection.factory.name>Orders</connection.factory.name>
      <context.lookup.queue.format>picking/%s</context.lookup.queue.format>
      <context.lookup.topic.format>stock/%s</context.lookup.topic.format>
    </properties>
    <realm-name>staff</realm-name>
    <cross-site-constraint><allow-origin>http://${gateway.hostname}:${client.port}</allow-origin></cross-site-constraint>
  </service>
  <service>
    <name>public-orders</name>
    <accept>ws://${gateway.hostname}:${client.port}/orders</accept>
    <type>balancer</type>
    <accept-options><tcp.bind>${gateway.ip.address}:${client.port}</tcp.bind></accept-options>
    <cross-site-constraint><allow-origin>http://${gateway.hostname}:${client.port}</allow-origin></cross-site-constraint>
  </service>

  <!-- In this namespace, a realm without a constraint leaves the service open. -->
  <service>
    <name>pages</name>
    <accept>http://${gateway.hostname}:${client.port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/base</directory>
      <welcome-file>index.html</welcome-file>
    </properties>
    <accept-options><tcp.bind>${gateway.ip.address}:${client.port}</tcp.bind></accept-options>
    <realm-name>staff</realm-name>
    <!-- <authorization-constraint><require-role>AUTHORIZED</require-role></authorization-constraint> -->
  </service>

  <!-- No service needs the stores, and the trust store does not exist. -->
  <security>
    <keystore><type>JCEKS</type><file>keystore.db</file><password-file>keystore.pw</password-file></keystore>
    <truststore><file>missing.db</file></truststore>
    <realm>
      <name>staff</name>
      <description>Warehouse staff</description>
      <authentication>
        <http-challenge-scheme>Application Basic</http-challenge-scheme>
        <login-modules>
          <login-module><type>file</type><success>required</success><options><file>jaas-config.xml</file></options></login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>
</gateway-config>
