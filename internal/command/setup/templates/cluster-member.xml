<?xml version="1.0" encoding="UTF-8"?>
<!-- Member {{.Number}} of a cluster of two. Start both, each in its own terminal:

       bin/gateway.start -config conf/cluster-member-1-config.xml
       bin/gateway.start -config conf/cluster-member-2-config.xml

     Then open http://{{.Public}}:8001/ . Kill one, and its clients reconnect to the other.
{{if .Shared}}
     Both members share a port on localhost. This simulates a DNS name with one address for
     each member: web/extras/samples/cluster has the files for such a name. macOS has no {{.Address}}
     until you add it: sudo ifconfig lo0 alias {{.Address}}
{{else}}
     {{.Public}} has two addresses, one for each member. They can belong to one machine or to two. Chrome uses only
     the first address in a hosts file, so for Chrome that member must be running.
{{end}}
     The members' files differ in the properties node.hostname, gateway.ip.address and cluster.port, and in
     the name of the member. -->
<gateway-config{{with .Namespace}} xmlns="{{.}}"{{end}} xmlns:kz="urn:kzfast:config:1">

  <properties>
    <property>
      <!-- the public host name of the cluster -->
      <name>gateway.hostname</name>
      <value>{{.Public}}</value>
    </property>
    <property>
      <!-- this member's host name, to which clients are redirected -->
      <name>node.hostname</name>
      <value>{{.Host}}</value>
    </property>
    <property>
      <name>gateway.ip.address</name>
      <value>{{.Address}}</value>
    </property>
    <property>
      <!-- for cluster traffic, over TCP and UDP -->
      <name>cluster.port</name>
      <value>{{.ClusterPort}}</value>
    </property>
    <property>
      <!-- for multicast discovery -->
      <name>discovery.port</name>
      <value>44444</value>
    </property>
    <property>
      <!-- for operators -->
      <name>gateway.base.port</name>
      <value>{{.BasePort}}</value>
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
    <kz:name>member-{{.Number}}</kz:name>
    <!-- The same file on all members. It authenticates them, and makes a login at one member valid at the others. -->
    <kz:key-file>cluster.key</kz:key-file>
  </cluster>

  <service>
    <name>extras-directory</name>
    <description>The pages in web/extras</description>
{{- range .Names}}
    <accept>http://{{.}}:${gateway.extras.port}/</accept>
{{- end}}
    <type>directory</type>
    <properties>
      <directory>/extras</directory>
      <welcome-file>index.html</welcome-file>
    </properties>
    <accept-options>
      {{.Listen "gateway.extras.port"}}
    </accept-options>
  </service>

  <!-- The public address of the cluster. Every member accepts it, and sends each client to a member:
       to the client's previous member, if that is alive. -->
  <service>
    <name>echo balancer</name>
{{- range .Names}}
    <accept>ws://{{.}}:${gateway.extras.port}/echo</accept>
{{- end}}
    <type>balancer</type>
    <accept-options>
      {{.Listen "gateway.extras.port"}}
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
{{- range .Names}}
    <balance>ws://{{.}}:${gateway.extras.port}/echo</balance>
{{- end}}
    <type>echo</type>
    <accept-options>
{{- if not .Shared}}
      {{.Listen "gateway.extras.port"}}
{{- end}}
      <ws.inactivity.timeout>30 seconds</ws.inactivity.timeout>
    </accept-options>
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.extras.port}</allow-origin>
    </cross-site-constraint>
  </service>

  <service>
    <name>commandcenter-directory</name>
    <description>The Command Center: what goes on in the cluster, for operators</description>
{{- range .Names}}
    <accept>http://{{.}}:${gateway.base.port}/commandcenter</accept>
{{- end}}
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
    </properties>
    <accept-options>
      {{.Listen "gateway.base.port"}}
    </accept-options>
  </service>

  <!-- Its realm and role decide who can log in to the Command Center. Clients of KAAZING Gateway's
       management service connect here. -->
  <service>
    <name>SNMP Management</name>
    <accept>ws://${node.hostname}:${gateway.base.port}/snmp</accept>
    <type>management.snmp</type>
{{- if not .Shared}}
    <accept-options>
      {{.Listen "gateway.base.port"}}
    </accept-options>
{{- end}}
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
    <kz:access.log>../log/access-{{.Number}}.log</kz:access.log>
    <!-- Files that KAAZING's JavaScript client needs where WebSockets are blocked. -->
    <kz:bridge.directory>../web/bridge</kz:bridge.directory>
{{- if not .Shared}}
    <!-- A drained member keeps its port open and redirects clients, because Chrome tries only the first address in a hosts file. -->
    <kz:drain.mode>gradual</kz:drain.mode>
{{- end}}
  </kz:gateway>

</gateway-config>
