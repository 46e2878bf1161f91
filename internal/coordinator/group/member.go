package group

import (
	"bytes"
	"slices"

	"gregor/internal/coordinator"
)

// protocol is an assignment protocol that a member offers. Members list them in order of
// preference.
type protocol struct {
	name     string
	metadata []byte
}

// member is a member of a classic group.
type member struct {
	id                 string
	instanceID         *string // nil unless the member is static (KIP-345)
	clientID           string
	clientHost         string
	rebalanceTimeoutMs int32
	sessionTimeoutMs   int32
	protocols          []protocol
	assignment         []byte

	// The remaining fields are not written to __consumer_offsets. If the coordinator moves, waiting
	// requests fail with NOT_COORDINATOR, and the client sends them again.

	join      coordinator.Token // the waiting JoinGroup request, or 0
	sync      coordinator.Token // the waiting SyncGroup request, or 0
	isNew     bool              // the member's first JoinGroup is unanswered, so it cannot send heartbeats yet
	heartbeat timer

	older, newer *member // neighbours in the group's joinOrder
}

func (m *member) awaitsJoin() bool { return m.join != 0 }
func (m *member) awaitsSync() bool { return m.sync != 0 }

// needsNoHeartbeat reports whether the member is excused from heartbeats, because it waits for a
// JoinGroup or SyncGroup response. A new member is never excused. Otherwise the coordinator would
// not notice if the new client disappeared during the wait.
func (m *member) needsNoHeartbeat() bool { return !m.isNew && (m.awaitsJoin() || m.awaitsSync()) }

// metadata returns the metadata that the member sent with the named protocol.
func (m *member) metadata(name string) []byte {
	for i := range m.protocols {
		if m.protocols[i].name == name {
			return m.protocols[i].metadata
		}
	}
	return nil
}

// offers reports whether the member has the same protocols as ps, in the same order.
func (m *member) offers(ps []protocol) bool {
	return slices.EqualFunc(m.protocols, ps, func(a, b protocol) bool {
		return a.name == b.name && bytes.Equal(a.metadata, b.metadata)
	})
}
