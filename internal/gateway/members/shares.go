package members

import (
	"encoding/binary"
	"math"

	"github.com/kzfast/kzfast/balance"
)

// A Share is what a member reports for rebalancing, as two varints in its load sample. Unlike the sample's session
// count, it excludes HTTP requests, which are short-lived.
type Share struct {
	WebSockets int
	Weight     int // 0 if the member does not take part in rebalancing
}

func (s *State) appendShare(sample []byte) []byte {
	s.mu.Lock()
	defer s.mu.Unlock()
	return binary.AppendUvarint(binary.AppendUvarint(sample, uint64(s.share.WebSockets)), uint64(s.share.Weight))
}

// parseShare decodes the Share at the start of b, and returns the remaining bytes. It returns nil for a sample from a
// release that sends no Share.
func parseShare(b []byte) (_ *Share, rest []byte) {
	n, size := binary.Uvarint(b)
	if size <= 0 || n > math.MaxInt32 {
		return nil, nil
	}
	b = b[size:]
	weight, size := binary.Uvarint(b)
	if size <= 0 || weight > math.MaxUint16 {
		return nil, nil
	}
	return &Share{int(n), int(weight)}, b[size:]
}

// exchangeShares stores own, this member's rebalancing load, for sending to the others. It returns the loads of all
// participating members, and whether they are stable, as the arguments of [RebalancePlanner.Step].
func (s *State) exchangeShares(own Share) (list []MemberLoad, isSteady bool) {
	state, _, isFull, _ := s.Own.Snapshot()
	if isSteady = state == balance.Up && own.Weight > 0; isSteady {
		list = append(list, MemberLoad{ID: s.ID, Clients: own.WebSockets, Weight: own.Weight, IsFull: isFull})
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.share = own
	for id, o := range s.others {
		switch {
		case o.advert == nil: // the member has left or failed
		case o.share == nil:
			isSteady = false
		case o.state != balance.Up && o.state != balance.Full:
			isSteady = isSteady && o.share.WebSockets == 0
		case o.share.Weight > 0:
			isSteady = isSteady && !o.unlinked // keep an unreachable member listed, or its return would count as a join
			list = append(list, MemberLoad{ID: id, Clients: o.share.WebSockets, Weight: o.share.Weight, IsFull: o.state == balance.Full})
		}
	}
	return list, isSteady
}
