<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
  <user><name>joe</name><password>secret7</password><role-name>TRADER</role-name><role-name>MEMBER</role-name></user>
  <user><name>ann</name><password>secret8</password><role-name>ADMINISTRATOR</role-name></user>
  <role><name>TRADER</name></role>
  <role><name>MEMBER</name></role>
  <role><name>ADMINISTRATOR</name></role>
</jaas-config>
