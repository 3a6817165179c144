// Package home makes the folder that a gateway lives in, as users of
// KAAZING Gateway know it:
//
//	bin/gateway.start                  starts a gateway
//	conf/gateway-config.xml            one gateway
//	conf/cluster-member-1-config.xml   a cluster of two on this machine; there is a second one
//	conf/jaas-config.xml               users, with passwords made for this home
//	log/                               access logs
//	web/extras/                        pages: a start page, demos, samples of configurations
//	web/bridge/                        for KAAZING Gateway's JavaScript client where WebSockets are blocked
//
// All of it runs as it is, without root and without a hosts file. The samples are
// members with a name and addresses of their own.
package home
