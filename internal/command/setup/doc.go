// Package setup writes a first configuration from three answers: what is behind the gateway, what
// clients connect to, and on which hosts it runs.
//
//	"mqtt", "wss://gw.example.com/", "" ─▶ Plan ─▶ a commented file that runs as it is
//
// For a server behind a firewall there are two files, of an outer and an inner gateway.
//
// An error says what is wrong with an answer and what to answer instead.
package setup
