<?xml version="1.0" encoding="UTF-8"?>
<!-- One gateway on this machine. bin/gateway.start runs this file by default.

     After a change, `kzfast check FILE` validates the file, and `kzfast reload` applies it to the
     running gateway. WebSockets stay open (exceptions: docs/zero-downtime.md). -->
<gateway-config xmlns:kz="urn:kzfast:config:1">

  <!-- Values that are used below, as ${name}. -->
  <properties>
    <property>
      <!-- localhost is reachable from this machine only. For remote clients, use its public name. -->
      <name>gateway.hostname</name>
      <value>localhost</value>
    </property>
    <property>
      <name>gateway.port</name>
      <value>8000</value>
    </property>
    <property>
      <!-- the same over TLS -->
      <name>gateway.secure.port</name>
      <value>9000</value>
    </property>
  </properties>

  <service>
    <name>extras-directory</name>
    <description>The pages in web/extras</description>
    <accept>http://${gateway.hostname}:${gateway.port}/</accept>
    <accept>https://${gateway.hostname}:${gateway.secure.port}/</accept>
    <type>directory</type>
    <properties>
      <directory>/extras</directory>
    </properties>
  </service>

  <service>
    <name>echo</name>
    <description>Sends every message back</description>
    <accept>ws://${gateway.hostname}:${gateway.port}/echo</accept>
    <accept>wss://${gateway.hostname}:${gateway.secure.port}/echo</accept>
    <type>echo</type>
    <!-- The allowed origins. Pages from any other origin are refused. -->
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.port}</allow-origin>
    </cross-site-constraint>
    <cross-site-constraint>
      <allow-origin>https://${gateway.hostname}:${gateway.secure.port}</allow-origin>
    </cross-site-constraint>
  </service>

  <!-- Lets browsers reach a TCP backend. Uncomment this service,
       and set the address of your backend.

  <service>
    <name>broker</name>
    <accept>ws://${gateway.hostname}:${gateway.port}/broker</accept>
    <connect>tcp://localhost:1883</connect>
    <type>proxy</type>
    <realm-name>demo</realm-name>
    <authorization-constraint>
      <require-role>AUTHORIZED</require-role>
    </authorization-constraint>
  </service>
  -->

  <service>
    <name>commandcenter-directory</name>
    <description>The Command Center: what goes on in the gateway, for operators</description>
    <!-- Scripts on pages from the same port can act as a logged-in operator. Give the Command Center
         its own port if other people write those pages. -->
    <accept>http://${gateway.hostname}:${gateway.port}/commandcenter</accept>
    <accept>https://${gateway.hostname}:${gateway.secure.port}/commandcenter</accept>
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
    </properties>
  </service>

  <security>
    <keystore>
      <!-- Generated for this directory, for the name localhost. Browsers trust it once they trust authority.pem. -->
      <file>keystore.pem</file>
    </keystore>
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
    <!-- Users of this realm with the role ADMINISTRATOR can log in to the Command Center. -->
    <kz:admin.realm>demo</kz:admin.realm>
    <!-- One line for each request and each session. The gateway's own log goes to the terminal. -->
    <kz:access.log>../log/access.log</kz:access.log>
    <!-- Files that KAAZING's JavaScript client needs where WebSockets are blocked. -->
    <kz:bridge.directory>../web/bridge</kz:bridge.directory>
  </kz:gateway>

</gateway-config>
