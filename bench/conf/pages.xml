<?xml version="1.0" encoding="UTF-8"?>
<!-- Pages of a web server behind the gateway, and files of its own: workloads page and file. Say where the files are: -D pages=DIR -->
<gateway-config>
  <service>
    <name>page</name>
    <accept>http://127.0.0.1:21080/page/</accept>
    <connect>http://127.0.0.1:21093/page/</connect>
    <type>http.proxy</type>
  </service>
  <service>
    <name>file</name>
    <accept>http://127.0.0.1:21080/file/</accept>
    <type>directory</type>
    <properties>
      <directory>file://${pages}</directory>
    </properties>
  </service>
</gateway-config>
