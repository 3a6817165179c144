<gateway-config xmlns:kz="urn:kzfast:config:1" kz:defaults="1.5">
  <service><name>files</name><accept>http://@GW/</accept><type>directory</type>
    <properties><directory>file:@DIR/web</directory><welcome-file>index.html</welcome-file></properties></service>
  <service><name>api</name><accept>http://@GW/api</accept><connect>http://@APP/one/</connect><connect>http://@APP/two/</connect><type>http.proxy</type><properties><kz:connect.policy>round-robin</kz:connect.policy></properties></service>
  <service><name>admin</name><accept>http://@GW/api/admin/</accept><connect>http://@APP/one/admin/</connect><type>http.proxy</type>
    <realm-name>site</realm-name><authorization-constraint><require-role>staff</require-role></authorization-constraint>
    <properties><kz:user.header>Remote-User</kz:user.header><kz:request.header.set>X-Api-Key: hush1</kz:request.header.set></properties></service>
  <service><name>limited</name><accept>http://@GW/limited/</accept><connect>http://@APP/</connect><type>http.proxy</type><accept-options>
    <kz:client.allow>127.0.0.0/8</kz:client.allow>
    <kz:client.handshake.rate>1/h</kz:client.handshake.rate><kz:client.connections>1</kz:client.connections><kz:request.body.max>10</kz:request.body.max></accept-options></service>
  <service><name>sso</name><accept>http://@GW/sso/</accept><connect>http://@APP/</connect><type>http.proxy</type>
    <accept-options><kz:forward.auth>http://@APP/check?key=hush2</kz:forward.auth><kz:forward.auth.headers>Remote-User</kz:forward.auth.headers></accept-options></service>
  <service><name>remote</name><accept>ws://@GW/remote</accept><type>echo</type>
    <realm-name>remote</realm-name><authorization-constraint><require-role>staff</require-role></authorization-constraint></service>
  <service><name>chat</name><accept>ws://@GW/chat</accept><balance>ws://@GW/balanced</balance><connect>ws://@APP/room?key=hush3</connect><type>proxy</type></service>
  <service><name>balancer</name><accept>ws://@GW/balanced</accept><type>balancer</type></service>
  <service><name>hook</name><accept>http://@GW/hook/</accept><connect>http://@APP/${hook.token}/</connect><type>http.proxy</type></service>
  <service><name>moved</name><accept>http://@GW/moved/</accept><type>http.redirect</type>
    <properties><location>https://example.test/${hook.token}</location><status-code>302</status-code></properties></service>
  <service><name>fixed</name><accept>http://@GW/fixed</accept><type>http.response</type>
    <properties><status-code>200</status-code><kz:response.header.set>X-Hook: ${hook.token}</kz:response.header.set></properties></service>
  <service><name>echo</name><accept>ws://@GW/echo</accept><accept>http://@GW/mirror</accept><type>echo</type></service>
  <service><name>stream</name><accept>tcp://@TCP</accept><accept>http://@GW/stream</accept><connect>tcp://@APP</connect><type>proxy</type></service>
  <service><name>emulated</name><accept>ws://@GW/emulated</accept><connect>wse://@APP/old</connect><type>proxy</type></service>
  <service><name>grpc</name><accept>http://@GW/pkg.Service/</accept><connect>grpc://@APP</connect><type>http.proxy</type></service>
  <service><name>feed</name><accept>http://@GW/feed/</accept><balance>http://@GW/feeds/</balance><connect>http://@APP/</connect><type>http.proxy</type></service>
  <service><name>feeds</name><accept>http://@GW/feeds/</accept><type>balancer</type></service>
  <kz:pool><name>app</name><connect>http://@APP</connect></kz:pool>
  <kz:pool><name>hidden</name><connect>http://unix:@DIR/${hook.token}</connect></kz:pool>
  <service><name>pooled</name><accept>ws://@GW/pooled</accept><connect>pool://app/socket</connect><type>proxy</type></service>
  <service><name>hidden</name><accept>http://@GW/hidden/</accept><connect>pool://hidden/</connect><type>http.proxy</type></service>
  <properties><property><name>hook.token</name><value>hush4</value></property></properties>
  <security>
    <realm><name>site</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><kz:failures.user>1</kz:failures.user><login-modules>
      <login-module><type>file</type><success>required</success><options><file>@DIR/users.xml</file></options></login-module></login-modules></authentication></realm>
    <realm><name>remote</name><authentication><http-challenge-scheme>Basic</http-challenge-scheme><login-modules>
      <login-module><type>kz:http</type><success>required</success><options><url>http://@APP/login</url></options></login-module></login-modules></authentication></realm>
  </security>
  <kz:gateway><kz:loops>1</kz:loops><kz:drain.linger>1 ms</kz:drain.linger><kz:admin.socket>@SOCKET</kz:admin.socket>
    <kz:admin.listen>@ADMIN</kz:admin.listen><kz:admin.token-file>@DIR/tokens</kz:admin.token-file></kz:gateway>
</gateway-config>
