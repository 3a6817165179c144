<?xml version="1.0" encoding="UTF-8"?>
<!-- One gateway on this machine. bin/gateway.start runs this file when it is given no other.

     After a change, `kzfast check FILE` says whether the file is right, and `kzfast reload` has the
     running gateway go on with it. No client loses its connection. -->
<gateway-config xmlns="http://xmlns.kaazing.org/2016/06/gateway" xmlns:kz="urn:kzfast:config:1">

  <!-- Values that are used below, as ${name}. -->
  <properties>
    <property>
      <!-- localhost is for this machine only. For others, write the name by which they know it. -->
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
      <welcome-file>index.html</welcome-file>
    </properties>
  </service>

  <service>
    <name>echo</name>
    <description>Sends every message back</description>
    <accept>ws://${gateway.hostname}:${gateway.port}/echo</accept>
    <accept>wss://${gateway.hostname}:${gateway.secure.port}/echo</accept>
    <type>echo</type>
    <!-- Whose pages may connect. Those of any other site are refused. -->
    <cross-site-constraint>
      <allow-origin>http://${gateway.hostname}:${gateway.port}</allow-origin>
    </cross-site-constraint>
    <cross-site-constraint>
      <allow-origin>https://${gateway.hostname}:${gateway.secure.port}</allow-origin>
    </cross-site-constraint>
  </service>

  <!-- What a gateway is for: browsers reach a server that speaks TCP. Take this service out of its
       comment, and write where your server is.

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
    <!-- Scripts of pages at the same port can do what an operator can who is logged in. Give it a port
         of its own where others write pages. -->
    <accept>http://${gateway.hostname}:${gateway.port}/commandcenter</accept>
    <type>directory</type>
    <properties>
      <directory>/commandcenter</directory>
    </properties>
  </service>

  <security>
    <keystore>
      <!-- Made for this home, with the name localhost. Browsers trust it once they trust authority.pem. -->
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
    <!-- Users of this realm with the role ADMINISTRATOR get into the Command Center. -->
    <kz:admin.realm>demo</kz:admin.realm>
    <!-- A line for each request and each conversation. The gateway's own log goes to the terminal. -->
    <kz:access.log>../log/access.log</kz:access.log>
  </kz:gateway>

</gateway-config>
