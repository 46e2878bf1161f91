package controller

import (
	"errors"
	"slices"

	"gregor/internal/base/words"
	"gregor/internal/config"
	"gregor/internal/controller/placement"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
)

// placer places the replicas of new partitions.
type placer struct {
	stripes  *placement.Placer
	cordoned []int32 // the brokers that are left out because all their log directories are cordoned
	// hasBrokers is true if at least one broker can get new replicas.
	hasBrokers bool

	// withStores is the placer for tiered topics, which uses only brokers that have a remote store.
	// It is nil if no broker needs to be excluded.
	withStores *placer
	// storeless lists the brokers that this placer excludes because they have no remote store.
	storeless []int32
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

// startPlacing resets the cached placer to a random starting broker, and returns it. The placer is
// valid until the next call.
func (m *machine) startPlacing(e env) *placer {
	if m.hard.placer == nil {
		m.hard.placer = newPlacer(m.placeable(), e.random)
		m.hard.placer.cordoned = m.cordonedBrokers()
		m.hard.placer.withStores = newPlacerWithStores(m.placeable(), e.random)
		return m.hard.placer
	}
	for p := m.hard.placer; p != nil; p = p.withStores {
		p.stripes.Restart(e.random)
	}
	return m.hard.placer
}

func (m *machine) placeableIDs() (ids []int32) {
	for _, b := range m.placeable() {
		ids = append(ids, b.ID)
	}
	return ids
}

// newPlacerWithStores returns a placer that uses only the brokers with a remote store for tiered
// storage. It returns nil if no broker needs to be excluded.
func newPlacerWithStores(brokers []*metadata.Broker, random func(n int) int) *placer {
	var storeless []int32
	for _, b := range brokers {
		if b.LacksStore() {
			storeless = append(storeless, b.ID)
		}
	}
	if len(storeless) == 0 {
		return nil
	}
	p := newPlacer(slices.DeleteFunc(brokers, (*metadata.Broker).LacksStore), random)
	p.storeless = storeless
	return p
}

// forTopic returns the placer for a topic with these settings.
func (p *placer) forTopic(overrides map[string]string) *placer {
	if p.withStores != nil && config.IsTiered(overrides) {
		return p.withStores
	}
	return p
}

const noStoreText = "A topic with " + config.TieredKey +
	"=true can have no replica on %s, where there is no store. Set " + config.StoreURLKey + " there."

// checkStores refuses replicas of a tiered topic on a broker without a remote store. Such a broker
// would fail at its next start.
func (m *machine) checkStores(code *kerr.Error, overrides map[string]string, partitions ...*metadata.Partition) *apiError {
	if !config.IsTiered(overrides) {
		return nil
	}
	for _, p := range partitions {
		for _, id := range p.Replicas {
			if b := m.hard.image.Broker(id); b != nil && b.LacksStore() {
				return refuse(code, noStoreText, words.SomeNamed("broker", []int32{id}, 1))
			}
		}
	}
	return nil
}

// check returns an error if partitions cannot have this number of replicas.
func (p *placer) check(replicas int) *apiError {
	err := p.stripes.Check(replicas)
	if err == nil {
		return nil
	}
	if len(p.storeless) > 0 {
		return refuse(kerr.InvalidReplicationFactor,
			"Too few brokers can take it. "+noStoreText, words.SomeNamed("broker", p.storeless, 10))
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
	return refuse(kerr.InvalidReplicationFactor,
		"%s All log directories of %s are cordoned. Remove cordoned.log.dirs there, or add a broker.",
		text, words.SomeNamed("broker", p.cordoned, 10))
}

// place returns the replicas of one partition, starting with the preferred leader. The caller must
// have called check.
func (p *placer) place(replicas int) []int32 { return p.stripes.Place(replicas) }
