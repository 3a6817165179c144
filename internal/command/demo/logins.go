package demo

import (
	"crypto/rand"
	"encoding/base64"
	"fmt"
	"net/http"
	"os"
	"strings"
)

// A login is a name and a password that are good for one run.
type login struct{ user, password string }

// newLogin makes up a password that a person can type and nobody guesses.
func newLogin(user string) login { return login{user, strings.ToLower(rand.Text()[:12])} }

// header is what a client sends to log in.
func (l login) header() http.Header {
	return http.Header{"Authorization": {"Basic " + base64.StdEncoding.EncodeToString([]byte(l.user+":"+l.password))}}
}

// guests are the names under which the demo's clients log in. When there are more clients,
// several have the same name, like the devices of one person.
var guests = strings.Fields(`ann ben carla dan eva finn grace hugo iris jack kim leo
	maya noah olga paul quinn rosa sam tara uma vera will zoe`)

// writeLogins gives the members other users than those of a home: an operator, and guests who
// share one password.
func (r *room) writeLogins() error {
	r.operator, r.guest = newLogin("demo"), newLogin("")
	var users strings.Builder
	add := func(l login, more string) {
		fmt.Fprintf(&users, "  <user><name>%s</name><password>%s</password>%s</user>\n", l.user, l.password, more)
	}
	add(r.operator, "<role-name>ADMINISTRATOR</role-name>")
	for _, name := range guests {
		add(login{name, r.guest.password}, "")
	}
	return os.WriteFile(r.path("conf/jaas-config.xml"), []byte(`<jaas-config xmlns="http://xmlns.kaazing.com/jaas-config/centurion">
`+users.String()+`  <role><name>ADMINISTRATOR</name></role>
</jaas-config>
`), 0o600)
}
