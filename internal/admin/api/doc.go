// Package api has what operators and gateways tell each other: the data that the routes answer in
// JSON or CSV, the roles, and how answers and problems are written.
package api
