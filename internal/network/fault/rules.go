package fault

import (
	"slices"
	"sync/atomic"
	"time"

	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AnyAPI, as a Rule.Key, matches every Kafka API except ApiVersions and the SASL requests.
const AnyAPI = -1

// Rule selects client requests or their responses, and delays or drops them.
type Rule struct {
	Key      int16
	Node     int32  // 0 matches every node
	ClientID string // "" matches every client
	Response bool
	Count    int // how many times the rule applies; 0 means no limit
	Delay    time.Duration
	Drop     bool

	hits    atomic.Int64
	removed chan struct{}
}

// Hits returns how many times the rule was applied.
func (r *Rule) Hits() int { return int(r.hits.Load()) }

// Add puts a rule into effect. The caller must not change it afterwards.
func (n *Network) Add(r *Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	r.removed = make(chan struct{})
	n.rules = append(n.rules, r)
}

// Remove deletes a rule, and ends the delays that the rule has started. Removing a rule twice is
// harmless.
func (n *Network) Remove(r *Rule) {
	n.mu.Lock()
	defer n.mu.Unlock()
	if i := slices.Index(n.rules, r); i >= 0 {
		n.rules = slices.Delete(n.rules, i, i+1)
		close(r.removed)
	}
}

// hit returns the oldest rule that matches a request or its response, and increments the rule's hit
// count. It returns nil if no rule matches.
func (m *Machine) hit(h wire.RequestHeader, response bool) *Rule {
	m.network.mu.Lock()
	defer m.network.mu.Unlock()
	for _, r := range m.network.rules {
		if r.Response == response && r.selects(m.id, h) && (r.Count == 0 || r.Hits() < r.Count) {
			r.hits.Add(1)
			return r
		}
	}
	return nil
}

func (r *Rule) selects(node int32, h wire.RequestHeader) bool {
	if r.Node != 0 && r.Node != node || r.ClientID != "" && r.ClientID != h.ClientID {
		return false
	}
	if r.Key != AnyAPI {
		return r.Key == h.Key
	}
	switch kmsg.Key(h.Key) {
	// Clients treat a failure of these requests as a configuration error.
	case kmsg.ApiVersions, kmsg.SASLHandshake, kmsg.SASLAuthenticate:
		return false
	}
	return h.Key >= 0 && h.Key <= kmsg.MaxKey
}
