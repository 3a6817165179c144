<?xml version="1.0" encoding="UTF-8"?>
<gateway-config xmlns="http://xmlns.kaazing.com/2012/03/gateway">
	<properties>
		<property><name>host</name><value>127.0.0.1</value></property>
		<property><name>port</name><value>8000</value></property>
		<property><name>gossip</name><value>5942</value></property>
	</properties>

	<cluster>
		<name>kzha</name>
		<accept>tcp://127.0.0.1:${gossip}</accept>
		<connect>tcp://127.0.0.2:${gossip}</connect>
		<mode>peer</mode> <!-- the only one there is -->
	</cluster>

	<service>
		<accept>ws://${host}:${port}/echo</accept>
		<type>echo</type>
	</service>

	<service>
		<accept>ws://${host}:${port}/members</accept>
		<type>echo</type>
		<realm-name>members</realm-name>
		<auth-constraint>
			<require-role>MEMBER</require-role>
		</auth-constraint>
	</service>

	<service>
		<accept>ws://${host}:${port}/stomp</accept>
		<connect>tcp://127.0.0.1:61613</connect>
		<type>stomp.interceptor</type>
	</service>

	<security>
		<realm>
			<name>members</name>
			<description>Members</description>
			<authentication>
				<http-challenge-scheme>Basic</http-challenge-scheme>
				<login-modules>
					<login-module><type>file</type><success>required</success><options><file>users.xml</file></options></login-module>
				</login-modules>
			</authentication>
		</realm>
	</security>
</gateway-config>
