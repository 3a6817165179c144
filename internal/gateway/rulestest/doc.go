// Package rulestest tests that every rule of admission holds on every path that a client can take. It has only tests.
//
// They start gateways from XML and use only what clients, backends and operators can see: sockets, reloads, the admin API
// and the logs. TestOrderOfRefusals pins which response a request gets when it breaks two rules at once.
package rulestest
