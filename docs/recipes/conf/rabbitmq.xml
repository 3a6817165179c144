<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- kzfast -D name=value gives any of these another value. -->
  <properties>
    <property><name>public</name><value>localhost</value></property>  <!-- what clients connect to -->
    <property><name>member</name><value>127.0.0.2</value></property>  <!-- this member's own address -->
    <property><name>port</name><value>8001</value></property>
    <property><name>stomp</name><value>127.0.0.1:61613</value></property>
    <property><name>amqp</name><value>127.0.0.1:5672</value></property>
  </properties>

  <cluster>
    <name>rabbitmq</name>
    <accept>tcp://${member}:5942</accept>
    <connect>udp://224.2.2.44:${port}</connect>
  </cluster>

  <service-defaults>
    <accept-options>
      <!-- On one machine the members share localhost. On several, instead:
      <tcp.bind>${member}:${port}</tcp.bind> -->
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service-defaults>

  <service>
    <name>STOMP</name>
    <accept>ws://${public}:${port}/stomp</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>STOMP on this member</name>
    <accept>ws://${member}:${port}/stomp</accept>
    <connect>tcp://${stomp}</connect>
    <balance>ws://${public}:${port}/stomp</balance>
    <type>proxy</type>
  </service>

  <service>
    <name>AMQP</name>
    <accept>ws://${public}:${port}/amqp</accept>
    <type>balancer</type>
  </service>

  <service>
    <name>AMQP on this member</name>
    <accept>ws://${member}:${port}/amqp</accept>
    <connect>tcp://${amqp}</connect>
    <balance>ws://${public}:${port}/amqp</balance>
    <type>proxy</type>
  </service>

  <service>
    <name>pages</name>
    <accept>http://${public}:${port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/</directory>  <!-- the folder web, beside conf -->
      <welcome-file>stomp.html</welcome-file>
    </properties>
  </service>

</gateway-config>
