package auth

import (
	"context"
	"errors"
)

// Success says what a module's outcome means for its chain (config.md §13.3).
type Success uint8

// The kinds of module.
const (
	Required   Success = iota // must pass; the chain goes on either way
	Requisite                 // must pass; the chain ends when it does not
	Sufficient                // ends the chain when it passes
	Optional                  // goes on either way
)

// A Module is one element of a realm's chain.
type Module struct {
	Success Success
	Login   Login
}

// Login checks credentials against one store. Principals are the names the
// user then carries: his own first, then his roles. The error is [ErrRefused]
// unless the module could not find out. Implementations must be safe for any
// goroutine; those that ask a server return when ctx ends.
type Login interface {
	Login(ctx context.Context, c *Credentials) (principals []string, err error)
}

// ErrRefused is for credentials that are not good. A module that knows more returns a [Denial].
var ErrRefused = errors.New("credentials refused")

// A verdict is what a chain makes of credentials.
type verdict struct {
	user  string   // a certificate names him only when no password or token does
	roles []string // of all modules that passed
	names []string // that count as roles too, see [Realm.Check]
	asked bool     // modules for passwords or tokens had their turn
	good  bool     // one of them has passed
	bad   bool     // one of them has refused what the client sent

	denial Denial // the highest of all modules

	claims map[string]string // see [Result]
}

// login runs the chain. One without modules never passes. When it fails and a module
// could not find out, the error is that module's.
func login(ctx context.Context, chain []Module, c *Credentials) (v verdict, err error) {
	binding, failed, passed, refusal := false, false, false, ErrRefused
	for _, m := range chain {
		err := v.ask(ctx, m.Login, c)
		if err == errLater {
			return v, err
		}
		ok := err == nil
		if !ok && !errors.Is(err, ErrRefused) {
			refusal = err
		}
		switch m.Success {
		case Required:
			binding = true
			failed = failed || !ok
		case Requisite:
			binding = true
			if !ok {
				return v, refusal
			}
		case Sufficient:
			if ok && !failed {
				return v, nil
			}
			if ok {
				return v, refusal
			}
		}
		passed = passed || ok
	}
	if failed || !binding && !passed {
		return v, refusal
	}
	return v, nil
}

// ask has one module judge c.
func (v *verdict) ask(ctx context.Context, m Login, c *Credentials) error {
	_, certificate := m.(*Certificate)
	if !certificate {
		v.asked = true
		if c.Token == "" {
			v.denial = max(v.denial, NoCredentials)
			return ErrRefused
		}
	}
	c.named = false
	names, err := m.Login(ctx, c)
	if err != nil {
		denial := WrongCredentials
		errors.As(err, &denial)
		v.denial = max(v.denial, denial)
		v.bad = v.bad || !certificate && errors.Is(err, ErrRefused)
		return err
	}
	if v.user == "" || !certificate && !v.good {
		v.user = names[0]
	}
	if c.named {
		v.names = append(v.names, names[0])
	}
	v.good = v.good || !certificate
	v.roles = append(v.roles, names[1:]...)
	return nil
}
