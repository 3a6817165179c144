// Package accesstest sends generated requests through gateways with generated configurations, and asks what has reached
// the backend and whether it was allowed to. It has only tests; package accessmodel has the generators and the oracle.
// Each request is also explained, as by 'kzfast explain', and the explanation must match what has happened.
//
// To try another series of cases, and to see more of the findings:
//
//	go test ./internal/gateway/accesstest -run TestAccessAtLength -seed 7 -cases 2000 -examples 10
package accesstest
