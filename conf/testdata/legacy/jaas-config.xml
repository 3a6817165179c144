<?xml version="1.0" encoding="UTF-8"?>
<!-- The accounts that tests log in with. The administrator's weak password must cause a warning. -->
<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
  <user><name>joe</name><password>welcome</password><role-name>AUTHORIZED</role-name></user>
  <user><name>admin</name><password>admin</password><role-name>ADMINISTRATOR</role-name></user>
  <role><name>AUTHORIZED</name><description>May use the services</description></role>
  <role><name>ADMINISTRATOR</name><description>May manage the gateway</description></role>
</jaas-config>
