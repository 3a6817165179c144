<?xml version="1.0" encoding="UTF-8"?>
<!-- Users of the realm "demo". The passwords were generated for this directory. A running
     gateway reads this file again after `kzfast reload`. -->
<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">

  <user>
    <name>admin</name>
    <password>ahdtrdbmqhwn</password>
    <role-name>ADMINISTRATOR</role-name>
  </user>

  <user>
    <name>joe</name>
    <password>slosk5det2te</password>
    <role-name>AUTHORIZED</role-name>
  </user>

  <role>
    <name>ADMINISTRATOR</name>
    <description>May view and manage the gateway</description>
  </role>

  <role>
    <name>AUTHORIZED</name>
    <description>May use its services</description>
  </role>

</jaas-config>
