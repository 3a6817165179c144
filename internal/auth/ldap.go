package auth

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"net/url"
	"os"
	"regexp"
	"strings"
	"time"

	"github.com/go-ldap/ldap/v3"
	"github.com/kzfast/kzfast/internal/util/failover"
)

// An LDAP is the login module of type ldap: a directory server knows the password. Its
// fields are the options of Java's LdapLoginModule. {USERNAME} in them is what the
// client says, escaped where it stands in a DN or a filter.
//
//	Identity and Filter   the client binds as Identity, its entry is searched for roles
//	Identity alone        the client binds
//	Filter alone          its entry is searched, and the client binds as that
type LDAP struct {
	Servers  []string // ldap://host:port/base, asked in turn until one answers
	Identity string   // whom the client binds as: a DN, or what else the server takes
	Filter   string   // finds the entry of one user below base (RFC 4515)
	Role     string   // a role of all users, or {attribute}: those values of the entry; {USERNAME} is for none
	// SearchAs and SearchPassword are for servers that do not let strangers search.
	SearchAs, SearchPassword string

	TLS     *tls.Config           // nil: passwords go out in clear
	Roots   func() *x509.CertPool // what a new connection trusts, in the place of TLS.RootCAs; nil for those
	Timeout time.Duration         // for each server
	Dialer  failover.Dialer
	// Told hears how each server did that was asked: err is nil when it has answered. nil is nobody.
	Told func(server string, err error)

	silent failover.Silent[string] // of Servers
}

// Check reports what is wrong with Filter.
func (m *LDAP) Check() error {
	if m.Filter == "" {
		return nil
	}
	if _, err := ldap.CompileFilter(strings.ReplaceAll(m.Filter, username, "x")); err != nil {
		return fmt.Errorf("filter %q: %w", m.Filter, err)
	}
	return nil
}

// username stands for the client's name in options.
const username = "{USERNAME}"

// Login implements [Login].
func (m *LDAP) Login(ctx context.Context, credentials *Credentials) ([]string, error) {
	// A bind without a password succeeds, as that of a stranger (RFC 4513 §5.1.2).
	if !credentials.Scheme.basic() || credentials.Name == "" || credentials.Password == "" {
		return nil, ErrRefused
	}
	if err := mayAsk(ctx); err != nil {
		return nil, err
	}
	var principals []string
	answer := ErrRefused
	err := m.silent.Try(ctx, m.Servers, m.Timeout, func(ctx context.Context, server string) error {
		u, err := url.Parse(server)
		if err != nil {
			return err
		}
		err = m.Dialer.Try(ctx, m.address(u), m.Timeout, func(ctx context.Context, c net.Conn) error {
			defer c.Close()
			defer context.AfterFunc(ctx, func() { c.Close() })()
			conn, err := m.open(ctx, c, u.Hostname())
			if err != nil {
				return err
			}
			defer conn.Close()
			principals, answer = m.login(conn, strings.TrimPrefix(u.Path, "/"), credentials)
			if answer == nil || errors.Is(answer, ErrRefused) {
				return nil
			}
			if ctx.Err() != nil {
				answer = os.ErrDeadlineExceeded
			}
			return fmt.Errorf("%s: %w", server, answer)
		})
		if m.Told != nil {
			m.Told(server, err)
		}
		return err
	})
	return principals, cmp.Or(err, answer)
}

// address is the host and port of a server.
func (m *LDAP) address(u *url.URL) string {
	port := ldap.DefaultLdapPort
	if m.TLS != nil {
		port = ldap.DefaultLdapsPort
	}
	return net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), port))
}

// open begins to speak LDAP over c, and TLS if that is wanted.
func (m *LDAP) open(ctx context.Context, c net.Conn, host string) (*ldap.Conn, error) {
	if m.TLS != nil {
		config := m.TLS.Clone()
		config.ServerName = host
		if m.Roots != nil {
			config.RootCAs = m.Roots()
		}
		over := tls.Client(c, config)
		if err := over.HandshakeContext(ctx); err != nil {
			return nil, err
		}
		c = over
	}
	conn := ldap.NewConn(c, m.TLS != nil)
	conn.Start()
	return conn, nil
}

func (m *LDAP) login(conn *ldap.Conn, base string, c *Credentials) ([]string, error) {
	entry := new(ldap.Entry)
	var err error
	if m.Identity != "" {
		err = bind(conn, m.identity(c.Name), c.Password)
		if err == nil && m.Filter != "" {
			entry, err = m.find(conn, base, c.Name)
		}
	} else {
		if m.SearchAs != "" {
			if err := conn.Bind(m.SearchAs, m.SearchPassword); err != nil {
				return nil, fmt.Errorf("as %s: %w", m.SearchAs, err)
			}
		}
		if entry, err = m.find(conn, base, c.Name); err == nil {
			err = bind(conn, entry.DN, c.Password)
		}
	}
	if err != nil {
		return nil, err
	}
	name, known := m.spelled(conn, entry, c.Name)
	principals := []string{name}
	switch attribute := m.attribute(); {
	case attribute != "":
		return append(principals, entry.GetEqualFoldAttributeValues(attribute)...), nil
	case m.Role != "" && m.Role != username && (known || !strings.Contains(m.Role, username)):
		principals = append(principals, strings.ReplaceAll(m.Role, username, name))
	}
	c.named = known // there are no roles that the name could be taken for
	return principals, nil
}

var attributeName = regexp.MustCompile(`^\{([A-Za-z][A-Za-z0-9;-]*)\}$`)

// attribute is the one that Role names, "" when it names none.
func (m *LDAP) attribute() string {
	if name := attributeName.FindStringSubmatch(m.Role); name != nil && m.Role != username {
		return name[1]
	}
	return ""
}

// identity is whom the client binds as. A directory may take other names than a DN, such as CORP\joe or
// joe@corp.example, and those as they are.
func (m *LDAP) identity(name string) string {
	if dn, err := ldap.ParseDN(strings.ReplaceAll(m.Identity, username, "x")); err == nil && len(dn.RDNs) > 0 {
		name = ldap.EscapeDN(name)
	}
	return strings.ReplaceAll(m.Identity, username, name)
}

// bind logs in as the client.
func bind(conn *ldap.Conn, as, password string) error {
	err := conn.Bind(as, password)
	if ldap.IsErrorAnyOf(err, ldap.LDAPResultInvalidCredentials, ldap.LDAPResultInappropriateAuthentication,
		ldap.LDAPResultConstraintViolation, ldap.LDAPResultUnwillingToPerform, ldap.LDAPResultInvalidDNSyntax,
		ldap.LDAPResultNoSuchObject) { // the answer of some servers for an unknown user
		return ErrRefused
	}
	return err
}

// find gives the entry of the user. One that is not the only one is nobody's.
func (m *LDAP) find(conn *ldap.Conn, base, name string) (*ldap.Entry, error) {
	attributes := m.named()
	if a := m.attribute(); a != "" {
		attributes = append(attributes, a)
	}
	if len(attributes) == 0 {
		attributes = []string{"1.1"} // none (RFC 4511 §4.5.1.8)
	}
	found, err := conn.Search(ldap.NewSearchRequest(base, ldap.ScopeWholeSubtree, ldap.NeverDerefAliases, 2, int(m.Timeout/time.Second), false,
		strings.ReplaceAll(m.Filter, username, ldap.EscapeFilter(name)), attributes, nil))
	switch {
	case ldap.IsErrorAnyOf(err, ldap.LDAPResultSizeLimitExceeded):
		return nil, ErrRefused
	case err != nil:
		return nil, err
	case len(found.Entries) != 1:
		return nil, ErrRefused
	}
	return found.Entries[0], nil
}
