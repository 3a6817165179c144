package auth

import (
	"context"
	"crypto/sha256"
	"crypto/subtle"

	"golang.org/x/text/unicode/norm"
)

// A User is one user of a user file (config.md §13.4).
type User struct {
	Name     string
	Password string
	Roles    []string // inherited ones included
}

// Users is an immutable set of users; it is the login module of type file. Names and passwords are compared as
// people read them: an accent may be a character of its own, as some systems write it (RFC 7617 §2.1).
type Users struct {
	byName map[string]record
	roles  map[string]bool // that exist
}

type record struct {
	password   [sha256.Size]byte
	principals []string // the user's name, then his roles
}

// NewUsers builds the set. Of two users with one name the last counts. One without a password
// cannot log in. There may be more roles than those that users have.
func NewUsers(users []User, roles ...string) *Users {
	u := &Users{byName: make(map[string]record, len(users)), roles: make(map[string]bool)}
	for _, user := range users {
		u.byName[norm.NFC.String(user.Name)] = record{sha256.Sum256(norm.NFC.Bytes([]byte(user.Password))), append([]string{user.Name}, user.Roles...)}
		roles = append(roles, user.Roles...)
	}
	for _, role := range roles {
		u.roles[role] = true
	}
	return u
}

// Login returns the user's principals when the password is right. The
// comparison takes the same time for any password; an unknown user costs the
// same comparison.
func (u *Users) Login(_ context.Context, c *Credentials) (principals []string, err error) {
	r, known := u.byName[norm.NFC.String(c.Name)]
	given := sha256.Sum256(norm.NFC.Bytes([]byte(c.Password)))
	same := subtle.ConstantTimeCompare(given[:], r.password[:]) == 1
	if !known || !same || c.Password == "" || !c.Scheme.basic() {
		return nil, ErrRefused
	}
	c.named = !u.roles[r.principals[0]]
	return r.principals, nil
}
