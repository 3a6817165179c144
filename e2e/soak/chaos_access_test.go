//go:build linux

package soak

import (
	"slices"
	"strings"

	"github.com/kzfast/kzfast/e2e/harness"
)

// A chaosIdentity is what the rules of admission see of a client.
type chaosIdentity struct {
	user   string
	origin string // "" sends no Origin header
	dial   harness.Dialer
	ip     string // from which dial connects; "" if the kernel chooses
}

var (
	// chaosRegular is the identity of the clients that come and go throughout a run.
	chaosRegular = chaosIdentity{user: "joe", dial: harness.Plain}
	// chaosBystander waits beside the guests, and keeps its access.
	chaosBystander = chaosIdentity{user: "ann", origin: "https://www.example.com", dial: harness.Plain}
)

const (
	chaosPassword = "welcome"
	// chaosUserHeader tells a backend whose handshake it gets, before any message does.
	chaosUserHeader = "Remote-User"
	// chaosGuests is one for each attempt of the six withdrawals in chaosOperations.
	chaosGuests = 6 * chaosWithdrawalAttempts
)

// newChaosGuests returns identities that have nothing in common. Each loses its access at most once.
func newChaosGuests(network string) (guests []chaosIdentity) {
	for n := range chaosGuests {
		name, host := "guest-"+harness.Itoa(n), chaosSubscribers+n // the subscribers of the feed have the first addresses
		guests = append(guests, chaosIdentity{
			user: name, origin: "https://" + name + ".example.com", dial: harness.From(network, host), ip: network + "." + harness.Itoa(200+host),
		})
	}
	return guests
}

func (id chaosIdentity) login() string {
	return "Basic " + harness.Base64Of([]byte(id.user+":"+chaosPassword))
}

// headers are the lines that identify a request.
func (id chaosIdentity) headers() []string {
	lines := []string{"Authorization: " + id.login()}
	if id.origin != "" {
		lines = append(lines, "Origin: "+id.origin)
	}
	return lines
}

// chaosAccess is whom a member admits.
type chaosAccess struct{ users, origins, denied []string }

func newChaosAccess(guests []chaosIdentity) chaosAccess {
	a := chaosAccess{users: []string{chaosRegular.user}}
	for _, id := range append([]chaosIdentity{chaosBystander}, guests...) {
		a.users, a.origins = append(a.users, id.user), append(a.origins, id.origin)
	}
	return a
}

func (a *chaosAccess) usersFile() string {
	var users strings.Builder
	for _, name := range a.users {
		users.WriteString(harness.Elements("user", harness.Elements("name", name, "password", chaosPassword, "role-name", "USER")))
	}
	return `<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">` + users.String() +
		harness.Elements("role", harness.Elements("name", "USER")) + "</jaas-config>"
}

func (a *chaosAccess) originConstraints() string {
	var constraints strings.Builder
	for _, origin := range a.origins {
		constraints.WriteString(harness.Elements("cross-site-constraint", harness.Elements("allow-origin", origin)))
	}
	return constraints.String()
}

func (a *chaosAccess) acceptOptions() string {
	if len(a.denied) == 0 {
		return ""
	}
	return harness.Options("kz:client.deny", strings.Join(a.denied, ", "))
}

// A chaosRule is a way to take access away.
type chaosRule struct {
	reason   string      // that the reload reports
	exempt   chaosTraits // flows with one of these show nothing that the rule looks at
	withdraw func(a *chaosAccess, id chaosIdentity)
}

var (
	ruleAddress = chaosRule{"address not allowed any more", 0, func(a *chaosAccess, id chaosIdentity) {
		a.denied = append(a.denied, id.ip)
	}}
	ruleUser = chaosRule{"user not admitted any more", isTCP, func(a *chaosAccess, id chaosIdentity) {
		a.users = slices.DeleteFunc(a.users, func(user string) bool { return user == id.user })
	}}
	ruleOrigin = chaosRule{"origin not allowed any more", isTCP, func(a *chaosAccess, id chaosIdentity) {
		a.origins = slices.DeleteFunc(a.origins, func(origin string) bool { return origin == id.origin })
	}}
)
