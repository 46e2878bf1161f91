package controller

import (
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/placement"
	"gregor/internal/words"

	"github.com/twmb/franz-go/pkg/kerr"
)

// placer places the replicas of new partitions.
type placer struct {
	stripes    *placement.Placer
	cordoned   []int32 // the brokers that are left out because all their log directories are cordoned
	hasBrokers bool    // any are not left out
}

func newPlacer(brokers []*metadata.Broker, random func(n int) int) *placer {
	known := make([]placement.Broker, len(brokers))
	for i, b := range brokers {
		known[i] = placement.Broker{ID: b.ID, Fenced: b.Fenced}
		if b.Rack != nil {
			known[i].Rack = *b.Rack
		}
	}
	return &placer{stripes: placement.New(known, random), hasBrokers: len(known) > 0}
}

// startPlacing returns a placer that begins at random brokers. It is valid until the next call.
func (m *machine) startPlacing(e env) *placer {
	if m.hard.placer == nil {
		m.hard.placer = newPlacer(m.placeable(), e.random)
		m.hard.placer.cordoned = m.cordonedBrokers()
	} else {
		m.hard.placer.stripes.Restart(e.random)
	}
	return m.hard.placer
}

// check returns an error if partitions cannot have this number of replicas.
func (p *placer) check(replicas int) *apiError {
	err := p.stripes.Check(replicas)
	if err == nil {
		return nil
	}
	if len(p.cordoned) == 0 || replicas <= 0 {
		return refuse(kerr.InvalidReplicationFactor, "%s", err)
	}
	text := err.Error()
	switch {
	case !p.hasBrokers:
		text = "No broker takes new replicas."
	case errors.Is(err, placement.ErrAllFenced):
		text = "All brokers are currently fenced, or have all their log directories cordoned."
	}
	return refuse(kerr.InvalidReplicationFactor, "%s All log directories of %s are cordoned. Remove cordoned.log.dirs there, or add a broker.",
		text, words.SomeNamed("broker", p.cordoned, 10))
}

// place returns the replicas of one partition, starting with the preferred leader. The caller must have called check.
func (p *placer) place(replicas int) []int32 { return p.stripes.Place(replicas) }
