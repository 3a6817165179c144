<?xml version="1.0" encoding="UTF-8"?>
<!-- The gateway of this machine: one member, which sends every message back. Try it:

       kzfast client ws://localhost:8080/echo     echoes what you type
       sudo kzfast commandcenter                  opens the Command Center, for operators

     After a change, `kzfast check /etc/kzfast/member.xml` says whether the file is right, and
     `systemctl reload kzfast` has the gateway go on with it. No client loses its connection. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- Values that are used below, as ${name}. -->
  <properties>
    <property>
      <!-- The name by which clients know the gateway. localhost is for this machine only. -->
      <name>public.host</name>
      <value>localhost</value>
    </property>
    <property>
      <!-- The address of this machine, by which clients and other members reach it. -->
      <name>member.address</name>
      <value>127.0.0.1</value>
    </property>
    <property>
      <!-- Where it listens for clients: 0.0.0.0 stands for all addresses of this machine. -->
      <name>listen.address</name>
      <value>127.0.0.1</value>
    </property>
  </properties>

  <!-- Members find each other here. For a cluster, name the address of every member, which may be the
       same list in all files, and have them share a key: see `kzfast keys`. -->
  <cluster>
    <name>kzfast</name>
    <accept>tcp://${member.address}:5942</accept>
    <connect>tcp://${member.address}:5942</connect>
    <!-- <connect>tcp://10.0.0.2:5942</connect> -->
    <!-- <kz:key-file>cluster.key</kz:key-file> -->
  </cluster>

  <service-defaults>
    <accept-options>
      <ws.bind>${listen.address}:8080</ws.bind>
    </accept-options>
  </service-defaults>

  <!-- What clients connect to. It sends each of them to a member that lives. -->
  <service>
    <name>balancer</name>
    <accept>ws://${public.host}:8080/echo</accept>
    <type>balancer</type>
    <!-- Whose pages may connect. Those of any other site are refused. -->
    <cross-site-constraint>
      <allow-origin>http://${public.host}:8080</allow-origin>
    </cross-site-constraint>
  </service>

  <!-- What stands behind it on this member. For a server of yours that speaks TCP write
       <type>proxy</type> and its address, such as <connect>tcp://localhost:1883</connect>. -->
  <service>
    <name>echo</name>
    <accept>ws://${member.address}:8080/echo</accept>
    <balance>ws://${public.host}:8080/echo</balance>
    <type>echo</type>
    <cross-site-constraint>
      <allow-origin>http://${public.host}:8080</allow-origin>
    </cross-site-constraint>
  </service>

  <kz:gateway>
    <!-- A line for each request and each conversation. The log of the gateway itself: journalctl -u kzfast
    <kz:access.log>/var/log/kzfast/access.log</kz:access.log> -->
  </kz:gateway>

</gateway-config>
