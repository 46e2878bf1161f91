package auto

import (
	"cmp"
	"slices"
	"strconv"

	"gregor/internal/admin/balance/auto/policy"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// tally counts the cluster's replicas and reassignments. It scans all partitions once, and is then
// updated from metadata deltas.
type tally struct {
	// replicas counts the replicas that each broker will have once the running reassignments
	// complete. Brokers without replicas have no entry.
	replicas map[int32]int
	moving   int // moving counts the partitions being reassigned.

	// These fields record events since the last call of observe: which brokers lost a replica,
	// whether any assignment changed, and whether the counts were updated.
	lost       map[int32]bool
	reassigned bool
	changed    bool
}

func newTally(image *metadata.Image) *tally {
	t := &tally{replicas: map[int32]int{}, lost: map[int32]bool{}}
	for topic := range image.Topics() {
		for _, p := range topic.Partitions {
			t.add(p, 1)
		}
	}
	return t
}

func staysOn(p *metadata.Partition, broker int32) bool {
	return p.IsReplica(broker) && !slices.Contains(p.Removing, broker)
}

func (t *tally) add(p *metadata.Partition, count int) {
	t.changed = true
	if p.IsReassigning() {
		t.moving += count
	}
	for _, id := range p.Replicas {
		if !staysOn(p, id) {
			continue
		}
		t.replicas[id] += count
		if t.replicas[id] == 0 {
			delete(t.replicas, id)
		}
	}
}

func (t *tally) apply(delta *metadata.Delta) {
	for topic := range delta.Topics() {
		switch {
		case topic.New != nil:
			for _, index := range topic.Changed() {
				t.replace(topic.OldPartition(index), topic.New.Partitions[index])
			}
		case topic.Old != nil:
			for _, p := range topic.Old.Partitions {
				t.add(p, -1)
			}
		}
	}
}

// replace updates the counts for a changed partition. old is nil if the partition is new.
func (t *tally) replace(old, now *metadata.Partition) {
	if old == nil {
		t.add(now, 1)
		return
	}
	if slices.Equal(old.Replicas, now.Replicas) && slices.Equal(old.Removing, now.Removing) && slices.Equal(old.Adding, now.Adding) {
		return
	}
	t.reassigned = true
	t.add(old, -1)
	t.add(now, 1)
	for _, id := range old.Replicas {
		if staysOn(old, id) && !staysOn(now, id) {
			t.lost[id] = true
		}
	}
}

// observe returns the current state of the brokers, and the events since the previous call.
func (t *tally) observe(image *metadata.Image) policy.Observation {
	o := policy.Observation{Moving: t.moving > 0, Reassigned: t.reassigned}
	replaced := storedReplacements(image)
	for b := range image.Brokers() {
		settings := image.Config(metadata.BrokerConfig, strconv.Itoa(int(b.ID)))
		o.Brokers = append(o.Brokers, policy.Broker{
			ID:    b.ID,
			Epoch: b.Epoch,
			Down:  !b.IsActive(),
			// Check cordoned.log.dirs too, because the broker's registration reflects that setting
			// only after its next heartbeat.
			Cordoned: settings[config.CordonKey] == "*" || b.IsCordoned(),
			Replicas: t.replicas[b.ID],
			Lost:     t.lost[b.ID],
			State:    policy.State(settings[stateKey]),
			Replaced: replaced[b.ID],
		})
	}
	for id, count := range t.replicas {
		if image.Broker(id) == nil {
			o.Brokers = append(o.Brokers, policy.Broker{
				ID: id, Epoch: -1, Down: true, Replicas: count, Lost: t.lost[id], Replaced: replaced[id],
			})
		}
	}
	slices.SortFunc(o.Brokers, func(a, b policy.Broker) int { return cmp.Compare(a.ID, b.ID) })
	clear(t.lost)
	t.reassigned = false
	t.changed = false
	return o
}

// changesBrokers reports whether a delta changes any broker registration or broker setting.
func changesBrokers(delta *metadata.Delta) bool {
	for range delta.Brokers() {
		return true
	}
	for resource := range delta.Configs() {
		if resource.Kind == metadata.BrokerConfig {
			return true
		}
	}
	return false
}
