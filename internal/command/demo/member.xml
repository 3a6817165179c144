<?xml version="1.0" encoding="UTF-8"?>
<!-- A member of the demo: what `kzfast init` makes, and three more balancers. Behind them is one back end for both members:
     it counts the messages of each client, and goes on with that after a restart. It refuses a handshake with an Origin header,
     so that no page can bypass the members, and therefore they send it a handshake of their own. -->
<gateway-config xmlns:kz="urn:kzfast:config:1" xmlns:xi="http://www.w3.org/2001/XInclude">

  <xi:include href="conf/cluster-member-1-config.xml"/>

  <properties>
    <property>
      <name>back.end</name>
      <value>127.0.0.1:8101</value>
    </property>
  </properties>

  <service>
    <name>count balancer</name>
    <description>As the echo balancer, but each connection goes to the next member</description>
    <accept>ws://${gateway.hostname}:${gateway.extras.port}/count</accept>
    <accept>ws://127.0.0.1:${gateway.extras.port}/count</accept>
    <type>balancer</type>
    <properties>
      <kz:balancer.policy>round-robin</kz:balancer.policy>
      <kz:balancer.affinity>none</kz:balancer.affinity>
    </properties>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

  <service>
    <name>count</name>
    <description>What this member offers behind it: the back end, whose restart closes no client</description>
    <accept>ws://${node.hostname}:${gateway.extras.port}/count</accept>
    <connect>ws://${back.end}/</connect>
    <balance>ws://${gateway.hostname}:${gateway.extras.port}/count</balance>
    <balance>ws://127.0.0.1:${gateway.extras.port}/count</balance>
    <type>proxy</type>
    <properties>
      <kz:handover>resume</kz:handover>
    </properties>
    <connect-options>
      <kz:connect.request>own</kz:connect.request>
    </connect-options>
    <accept-options>
      <ws.inactivity.timeout>30 seconds</ws.inactivity.timeout>
    </accept-options>
  </service>

  <service>
    <name>feed balancer</name>
    <description>For pages that listen to the numbers of the back end</description>
    <accept>sse://${gateway.hostname}:${gateway.extras.port}/feed</accept>
    <accept>sse://127.0.0.1:${gateway.extras.port}/feed</accept>
    <type>balancer</type>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

  <service>
    <name>feed</name>
    <description>The same numbers for everybody. Who has lost a member gets from the other one what was said meanwhile</description>
    <accept>sse://${node.hostname}:${gateway.extras.port}/feed</accept>
    <connect>ws://${back.end}/feed</connect>
    <balance>sse://${gateway.hostname}:${gateway.extras.port}/feed</balance>
    <balance>sse://127.0.0.1:${gateway.extras.port}/feed</balance>
    <type>broadcast</type>
    <properties>
      <reconnect.delay>500</reconnect.delay>
      <kz:resume>1M</kz:resume>
      <kz:resume.skew>500 ms</kz:resume.skew>
    </properties>
  </service>

  <service>
    <name>private balancer</name>
    <description>As the echo balancer, for users who log in: the demo's own clients</description>
    <accept>ws://${gateway.hostname}:${gateway.extras.port}/private</accept>
    <type>balancer</type>
    <accept-options>
      <kz:tcp.reuse.port>enabled</kz:tcp.reuse.port>
    </accept-options>
  </service>

  <service>
    <name>private</name>
    <description>What this member offers behind it</description>
    <accept>ws://${node.hostname}:${gateway.extras.port}/private</accept>
    <connect>ws://${back.end}/</connect>
    <balance>ws://${gateway.hostname}:${gateway.extras.port}/private</balance>
    <type>proxy</type>
    <properties>
      <kz:handover>resume</kz:handover>
    </properties>
    <connect-options>
      <kz:connect.request>own</kz:connect.request>
    </connect-options>
    <accept-options>
      <ws.inactivity.timeout>30 seconds</ws.inactivity.timeout>
    </accept-options>
    <realm-name>demo</realm-name>
    <authorization-constraint>
      <require-valid-user/>
    </authorization-constraint>
  </service>

</gateway-config>
