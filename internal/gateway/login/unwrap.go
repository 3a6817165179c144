package login

import "github.com/kzfast/kzfast/internal/session"

// Unwrap returns the site itself, for a request that is restored from a snapshot together with the end of its login.
func (s *timedSite) Unwrap() session.Site { return s.Site }
