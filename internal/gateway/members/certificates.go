package members

import "github.com/kzfast/kzfast/internal/certs/acme"

// StartACME starts manager, and has it handle the other members' certificate requests in place of the previous
// configuration's manager. If manager is nil, those requests are refused.
func (s *State) StartACME(manager *acme.Manager) {
	var respond func([]byte) []byte
	if manager != nil {
		respond = manager.Respond
		defer manager.Start() // runs last, because it prompts the other members to send requests
	}
	if s.Joined != nil {
		s.Joined.HandleSecrets(respond)
	}
}
