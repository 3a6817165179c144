// Package rulestest tests that every rule of admission holds on every path that a client can take. It has only tests.
//
// They start gateways from XML and use only what clients, backends and operators can see: sockets, reloads, the admin
// API and the logs. TestOrderOfRefusals pins which response a request gets when it breaks two rules at once.
//
// TestEveryRuleOnEveryPath is a table of rules (rules_test.go) by paths (paths_test.go). A path is a carrier, a service
// type, a route to the service, and the state in which the rule finds the client. A rule is a list of clauses, of which
// each has a check for some paths or the reason why they need none. A cell without a clause fails. To run one cell,
// with a shorter wait for what does not happen:
//
//	go test ./internal/gateway/rulestest -run 'TestEveryRuleOnEveryPath/^user-removed$/^ws-echo$' -patience 3s
package rulestest
