<?xml version="1.0" encoding="UTF-8"?>
<g:gateway-config xmlns:g="http://xmlns.kaazing.com/2012/09/gateway">
  <g:properties>
    <g:property><g:name>host</g:name><g:value>localhost</g:value></g:property>
    <g:property><g:name>port</g:name><g:value>8000</g:value></g:property>
  </g:properties>
  <g:service>
    <g:name>pages</g:name>
    <g:accept>http://${host}:${port}/</g:accept>
    <g:type>directory</g:type>
    <g:properties>
      <g:directory>/base</g:directory>
      <g:location>
        <g:patterns>**/*.png</g:patterns>
        <g:cache-control>max-age=1 day</g:cache-control>
      </g:location>
    </g:properties>
  </g:service>
  <g:service>
    <g:name>echo</g:name>
    <g:accept>ws://${host}:${port}/echo</g:accept>
    <g:type>echo</g:type>
    <!-- open for the trade fair -->
    <g:realm-name>visitors</g:realm-name>
  </g:service>
  <g:service>
    <g:name>session</g:name>
    <g:accept>http://${host}:${port}/session</g:accept>
    <g:type>session</g:type>
  </g:service>
  <g:security>
    <g:realm>
      <g:name>visitors</g:name>
      <g:authentication>
        <g:http-challenge-scheme>Basic</g:http-challenge-scheme>
        <g:login-modules>
          <g:login-module>
            <g:type>file</g:type>
            <g:success>required</g:success>
            <g:options>
              <g:file>users.xml</g:file>
            </g:options>
          </g:login-module>
        </g:login-modules>
      </g:authentication>
    </g:realm>
  </g:security>
</g:gateway-config>
