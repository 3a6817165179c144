package members

import "github.com/kzfast/kzfast/internal/certs/acme"

// StartACME has manager answer the other members' requests for certificates in place of the previous configuration's, and
// starts it. With nil, those requests are refused.
func (s *State) StartACME(manager *acme.Manager) {
	var respond func([]byte) []byte
	if manager != nil {
		respond = manager.Respond
		defer manager.Start() // last, because it prompts the others to ask
	}
	if s.Joined != nil {
		s.Joined.HandleSecrets(respond)
	}
}
