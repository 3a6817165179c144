<?xml version="1.0" encoding="UTF-8"?>
<!-- Pages of a web server behind the gateway, and files of its own: workloads page-tls and file-tls. Say where the files are, and give
     the certificate and its key: -D pages=DIR -D store=FILE.pem -->
<gateway-config>
  <service>
    <name>page</name>
    <accept>https://127.0.0.1:21080/page/</accept>
    <connect>http://127.0.0.1:21093/page/</connect>
    <type>http.proxy</type>
  </service>
  <service>
    <name>file</name>
    <accept>https://127.0.0.1:21080/file/</accept>
    <type>directory</type>
    <properties>
      <directory>file://${pages}</directory>
    </properties>
  </service>
  <security>
    <keystore>
      <type>PEM</type>
      <file>${store}</file>
    </keystore>
  </security>
</gateway-config>
