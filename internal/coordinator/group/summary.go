package group

import (
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/coordinator"
)

// Summary describes a group for the metrics.
type Summary struct {
	ID      string
	Type    string // "classic", "consumer", "share" or "streams"
	State   string
	Members int
	Epoch   int32 // the group epoch, or the generation of a classic group
}

// summaries is the reply to Event.Summarize. It embeds kmsg.Response only to fit the machine's
// reply type, and is never sent to a client.
type summaries struct {
	kmsg.Response
	groups []Summary
}

func (m *Machine) summarize(t coordinator.Token) {
	var all []Summary
	visit := func(id string) (work int) {
		if g := m.epochGroups[id]; g != nil {
			all = append(all, Summary{ID: id, Type: g.kind.String(), State: m.state(g), Members: len(g.members), Epoch: g.epoch})
		} else if g := m.groups[id]; g != nil {
			all = append(all, Summary{
				ID:      id,
				Type:    classicType,
				State:   g.live.state.String(),
				Members: len(g.live.members),
				Epoch:   g.live.generation,
			})
		}
		return 0
	}
	m.forEachGroup(visit, func() { m.out.ReplyNow(t, summaries{groups: all}) })
}
