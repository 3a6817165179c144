<gateway-config xmlns="http://xmlns.kaazing.com/2012/08/gateway"><properties><property><name>host</name><value>localhost</value></property><property><name>port</name><value>8000</value></property></properties>
<service><accept>ws://${host}:${port}/echo</accept><type>echo</type></service>
<service><name>pages</name><accept>http://${host}:${port}/</accept><type>directory</type><properties><directory>/base</directory></properties><realm-name>nobody</realm-name></service>
<security><realm><name>nobody</name></realm></security>
</gateway-config>
