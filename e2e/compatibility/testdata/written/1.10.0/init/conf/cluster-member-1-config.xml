<?xml version="1.0" encoding="UTF-8"?>
<!-- Member 1 of a cluster of two. Start both, each in its own terminal:

       bin/gateway.start -config conf/cluster-member-1-config.xml
       bin/gateway.start -config conf/cluster-member-2-config.xml

     Then open http://localhost:8001/ . Kill one, and its clients reconnect to the other.

     Both members share a port on localhost. This simulates a DNS name with one address for
     each member: web/extras/samples/cluster has the files for such a name. macOS has no 127.0.0.4
     until you add it: sudo ifconfig lo0 alias 127.0.0.4

     The members' files differ in the properties node.hostname, gateway.ip.address and cluster.port, and in
     the name of the member. -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <properties>
    <property>
      <!-- the public host name of the cluster -->
      <name>gateway.hostname</name>
      <value>localhost</value>
    </property>
    <property>
      <!-- this member's host name, to which clients are redirected -->
      <name>node.hostname</name>
      <value>127.0.0.4</value>
    </property>
    <property>
      <name>gateway.ip.address</name>
      <value>127.0.0.4</value>
    </property>
    <property>
      <!-- for cluster traffic, over TCP and UDP -->
      <name>cluster.port</name>
      <value>5942</value>
    </property>
    <property>
      <!-- for multicast discovery -->
      <name>discovery.port</name>
      <value>44444</value>
    </property>
    <property>
      <!-- for operators -->
      <name>gateway.base.port</name>
      <value>8001</value>
    </property>
    <property>
      <!-- for clients -->
      <name>gateway.extras.port</name>
      <value>8001</value>
    </property>
  </properties>

  <cluster>
    <name>demoCluster</name>
    <accept>tcp://${gateway.ip.address}:${cluster.port}</accept>
    <connect>udp://224.2.2.44:${discovery.port}</connect>
    <kz:name>member-1</kz:name>
    <!-- The same file on all members. It authenticates them, and makes a login at one member valid at the others. -->
    <kz:key-file>cluster.key</kz:key-file>
  </cluster>

  <service>
    <name>extras-directory</name>
    <description>The pages in web/extras</description>
    <accept>http://${gateway.hostname}:${gateway.extras.port}/</accept>
    <accept>http://127.0.0.1:${gateway.extras.port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/extras</directory>
      <welcome-file>index.html</welcome-file>
    </properties>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

  <!-- The public address of the cluster. Every member accepts it, and sends each client to a member:
       to the client's previous member, if that is alive. -->
  <service>
    <name>echo balancer</name>
    <accept>ws://${gateway.hostname}:${gateway.extras.port}/echo</accept>
    <accept>ws://127.0.0.1:${gateway.extras.port}/echo</accept>
    <type>balancer</type>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.extras.port}</allow-origin>
    </cross-site-constraint>
  </service>

  <!-- This member's target for the balancer. A service of any type can be balanced. -->
  <service>
    <name>echo</name>
    <description>Sends every message back</description>
    <accept>ws://${node.hostname}:${gateway.extras.port}/echo</accept>
    <balance>ws://${gateway.hostname}:${gateway.extras.port}/echo</balance>
    <balance>ws://127.0.0.1:${gateway.extras.port}/echo</balance>
    <type>echo</type>
    <accept-options>
      <ws.inactivity.timeout>30 seconds</ws.inactivity.timeout>
    </accept-options>
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.extras.port}</allow-origin>
    </cross-site-constraint>
  </service>

  <service>
    <name>commandcenter-directory</name>
    <description>The Command Center: what goes on in the cluster, for operators</description>
    <accept>http://${gateway.hostname}:${gateway.base.port}/commandcenter</accept>
    <accept>http://127.0.0.1:${gateway.base.port}/commandcenter</accept>
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
    </properties>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

  <!-- Its realm and role decide who can log in to the Command Center. Clients of KAAZING Gateway's
       management service connect here. -->
  <service>
    <name>SNMP Management</name>
    <accept>ws://${node.hostname}:${gateway.base.port}/snmp</accept>
    <type>management.snmp</type>
    <realm-name>demo</realm-name>
    <authorization-constraint>
      <require-role>ADMINISTRATOR</require-role>
    </authorization-constraint>
  </service>

  <security>
    <realm>
      <name>demo</name>
      <description>Who may log in</description>
      <authentication>
        <http-challenge-scheme>Basic</http-challenge-scheme>
        <login-modules>
          <login-module>
            <type>file</type>
            <success>required</success>
            <options>
              <file>jaas-config.xml</file>
            </options>
          </login-module>
        </login-modules>
      </authentication>
    </realm>
  </security>

  <kz:gateway>
    <!-- One line for each request and each session. The gateway's own log goes to the terminal. -->
    <kz:access.log>../log/access-1.log</kz:access.log>
    <!-- Files that KAAZING's JavaScript client needs where WebSockets are blocked. -->
    <kz:bridge.directory>../web/bridge</kz:bridge.directory>
  </kz:gateway>

</gateway-config>
