#!/bin/sh
# Makes the stores of this folder anew with keytool and openssl. Every password is changeit.
set -e
cd "$(dirname "$0")"
rm -f store.* trust.* one.* lone.* nomac.* plain* otherkey.* chain.* trusted.* two.*
P=changeit
echo $P >store.pw
for t in jks jceks p12; do
	type=$t; [ $t = p12 ] && type=pkcs12
	new() { # HOST ALGORITHM
		keytool -genkeypair -alias "$1" -keyalg $2 $3 $4 -dname "CN=$1" -ext "san=dns:$1" -validity 36500 \
			-keystore store.$t -storetype $type -storepass $P -keypass $P
	}
	new a.example.com EC -groupname secp256r1
	new '*.example.com' RSA -keysize 2048
	keytool -exportcert -alias a.example.com -keystore store.$t -storepass $P -file one.der
	keytool -importcert -noprompt -alias trusted -file one.der -keystore trust.$t -storetype $type -storepass $P
done
keytool -genkeypair -alias x -keyalg EC -groupname secp256r1 -dname CN=x -validity 36500 -keystore otherkey.jks -storetype jks -storepass $P -keypass different
openssl req -x509 -newkey ed25519 -nodes -days 36500 -subj /CN=one.example.com -addext subjectAltName=DNS:one.example.com,IP:192.0.2.1 -keyout plain.key -out plain.pem
openssl pkcs12 -export -inkey plain.key -in plain.pem -passout pass:$P -out one.p12
openssl pkcs12 -export -nokeys -in plain.pem -passout pass:$P -out lone.p12
openssl pkcs12 -export -inkey plain.key -in plain.pem -nomac -passout pass:$P -out nomac.p12
openssl x509 -in plain.pem -outform der -out plain.der
openssl pkey -in plain.key -outform der -out plainkey.der
openssl req -x509 -newkey ed25519 -nodes -days 36500 -subj /CN=two.example.com -keyout two.key -out two.pem
openssl crl2pkcs7 -nocrl -certfile plain.pem -certfile two.pem -outform der -out chain.p7b
openssl crl2pkcs7 -nocrl -certfile plain.pem -certfile two.pem -out chain.p7c
openssl x509 -in plain.pem -addtrust serverAuth -out trusted.pem
openssl x509 -in two.pem -addreject serverAuth >>trusted.pem
rm one.der two.*
