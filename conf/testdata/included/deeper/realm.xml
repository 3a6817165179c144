<realm xmlns="http://xmlns.kaazing.org/2016/06/gateway">
  <name>theirs</name>
  <authentication>
    <http-challenge-scheme>Basic</http-challenge-scheme>
    <login-modules>
      <login-module>
        <type>file</type>
        <success>required</success>
        <options><file>legacy/jaas-config.xml</file></options>
      </login-module>
    </login-modules>
  </authentication>
</realm>
