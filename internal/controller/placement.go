package controller

import (
	"gregor/internal/metadata"
	"gregor/internal/placement"

	"github.com/twmb/franz-go/pkg/kerr"
)

// placer places the replicas of new partitions.
type placer struct{ stripes *placement.Placer }

func newPlacer(brokers []*metadata.Broker, random func(n int) int) *placer {
	known := make([]placement.Broker, len(brokers))
	for i, b := range brokers {
		known[i] = placement.Broker{ID: b.ID, Fenced: b.Fenced}
		if b.Rack != nil {
			known[i].Rack = *b.Rack
		}
	}
	return &placer{placement.New(known, random)}
}

// startPlacing returns a placer that begins at random brokers. It is valid until the next call.
func (m *machine) startPlacing(e env) *placer {
	if m.hard.placer == nil {
		m.hard.placer = newPlacer(m.placeable(), e.random)
	} else {
		m.hard.placer.stripes.Restart(e.random)
	}
	return m.hard.placer
}

// check returns an error if partitions cannot have this number of replicas.
func (p *placer) check(replicas int) *apiError {
	if err := p.stripes.Check(replicas); err != nil {
		return refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	return nil
}

// place returns the replicas of one partition, starting with the preferred leader. The caller must have called check.
func (p *placer) place(replicas int) []int32 { return p.stripes.Place(replicas) }
