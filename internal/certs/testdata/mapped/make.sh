#!/bin/sh
# Regenerates the stores in this folder with OpenSSL 3 and keytool. Every password is changeit.
# The CA excludes ::ffff:0:0/96 and forbidden.example. The server's certificate has an IPv4-mapped name.
set -e
cd "$(dirname "$0")"
rm -f keystore* trust* negative*
P=changeit
openssl req -x509 -newkey ed25519 -nodes -days 36500 -subj /CN=CA -keyout ca.key -out trust.pem \
	-addext 'nameConstraints=critical,excluded;IP:::ffff:0:0/ffff:ffff:ffff:ffff:ffff:ffff::,excluded;DNS:forbidden.example'
openssl req -x509 -newkey ed25519 -nodes -days 36500 -subj /CN=server -keyout server.key -out server.pem \
	-addext subjectAltName=DNS:example.test,IP:::ffff:10.0.0.1
cat server.pem server.key >keystore.pem
openssl pkcs12 -export -in keystore.pem -passout pass:$P -out keystore.p12
openssl pkcs12 -export -in keystore.pem -passout pass:$P -legacy -out keystore-rc2.p12
openssl pkcs12 -export -in keystore.pem -passout pass:$P -certpbe NONE -keypbe NONE -out keystore-plain.p12
keytool -importkeystore -srckeystore keystore.p12 -srcstorepass $P -destkeystore keystore.jks -deststoretype jks -deststorepass $P

trust() { # CERTIFICATE STORE TYPE [FLAG]
	keytool -importcert -noprompt -alias ca -file "$1" -keystore "$2" -storetype "$3" -storepass $P $4
}
trust trust.pem trust.jks jks
trust trust.pem trust.p12 pkcs12
trust trust.pem trust-rc2.p12 pkcs12 -J-Dkeystore.pkcs12.legacy

# Go rejects a negative serial number for good.
openssl req -x509 -key ca.key -days 36500 -subj /CN=negative -set_serial -1 -out negative.pem
trust negative.pem negative.p12 pkcs12
rm ca.key server.* negative.pem
