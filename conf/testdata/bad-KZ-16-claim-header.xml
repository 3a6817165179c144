<gateway-config xmlns:kz="urn:kzfast:config:1">
  <kz:gateway><kz:request.id.header>X-Request-ID</kz:request.id.header></kz:gateway>
  <service>
    <name>web</name>
    <accept>http://localhost:8000/</accept>
    <connect>http://127.0.0.1:3000/</connect>
    <type>http.proxy</type>
    <properties>
      <kz:user.header>Remote-User</kz:user.header>
      <kz:claim.header>tenant</kz:claim.header>
      <kz:claim.header>https://example.com/tenant</kz:claim.header>
      <kz:claim.header>X Tenant: tenant</kz:claim.header>
      <kz:claim.header>Host: tenant</kz:claim.header>
      <kz:claim.header>Content_Length: tenant</kz:claim.header>
      <kz:claim.header>Authorization: tenant</kz:claim.header>
      <kz:claim.header>X-Forwarded-For: tenant</kz:claim.header>
      <kz:claim.header>Sec-WebSocket-Protocol: tenant</kz:claim.header>
      <kz:claim.header>Kz-Resume: tenant</kz:claim.header>
      <kz:claim.header>X-Request-Id: jti</kz:claim.header>
      <kz:claim.header>remote_user: email</kz:claim.header>
      <kz:claim.header>Remote-Email: email</kz:claim.header>
      <kz:claim.header>X-Tenant: tenant</kz:claim.header>
      <kz:claim.header>x-tenant: org</kz:claim.header>
      <kz:request.header.set>X-Tenant: acme</kz:request.header.set>
    </properties>
    <accept-options>
      <kz:forward.auth>http://127.0.0.1:4180/</kz:forward.auth>
      <kz:forward.auth.headers>Remote-Email</kz:forward.auth.headers>
    </accept-options>
  </service>
  <service>
    <name>stream</name>
    <accept>ws://localhost:8001/</accept>
    <connect>tcp://127.0.0.1:3001</connect>
    <type>proxy</type>
    <properties><kz:claim.header>X-Tenant: tenant</kz:claim.header></properties>
  </service>
</gateway-config>
