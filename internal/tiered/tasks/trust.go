package tasks

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"

	"gregor/internal/objstore"
	"gregor/internal/tiered"
)

const probesAtOnce = 4

// trust knows which brokers write to the store that this process reads.
//
// The catalog says that a segment was copied, but not to where. One broker may have a mistake in the address of the bucket, or each
// may have a directory on its own disk. A replica that deleted its local segments then would lose them as soon as it leads. So the
// segments of a broker count only when this process has found the manifest of one of them. That holds for its own id too, since its
// settings may have changed with the last start.
type trust struct {
	mu      sync.Mutex // a leaf
	trusted map[int32]bool
	waiting map[tiered.Partition]int32 // the replicas that wait, and for which broker
}

func (t *trust) has(broker int32) bool {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.trusted[broker]
}

func (t *trust) wait(id tiered.Partition, broker int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.waiting == nil {
		t.waiting = map[tiered.Partition]int32{}
	}
	t.waiting[id] = broker
}

func (t *trust) stopWaiting(id tiered.Partition) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.waiting, id)
}

func (t *trust) waitingFor(broker int32) []tiered.Partition {
	t.mu.Lock()
	defer t.mu.Unlock()
	var ids []tiered.Partition
	for id, awaited := range t.waiting {
		if awaited == broker {
			ids = append(ids, id)
		}
	}
	return ids
}

func (t *trust) grant(broker int32) {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.trusted == nil {
		t.trusted = map[int32]bool{}
	}
	t.trusted[broker] = true
}

// awaitTrust has the store searched for a manifest of a broker, and the replica surveyed when one is found. broker may be noBroker.
func (t *Tasks) awaitTrust(id tiered.Partition, broker int32) {
	if broker == noBroker {
		t.trust.stopWaiting(id)
		return
	}
	t.trust.wait(id, broker)
	t.probes.add(broker)
}

// probe looks for one manifest of a broker. Each try takes another one, so that a single lost object does not stop all replicas.
func (t *Tasks) probe(ctx context.Context, broker int32) (more bool, err error) {
	if !t.trust.has(broker) {
		s, found := t.someSegmentOf(broker)
		if !found {
			return false, nil
		}
		err := t.o.FindManifest(ctx, s)
		if errors.Is(err, objstore.ErrNotFound) {
			return false, fmt.Errorf("broker %d has copied the segment of %s at offset %d, and the store of this broker lacks it: %w",
				broker, s.Partition, s.First, err)
		}
		if err != nil {
			return false, fmt.Errorf("cannot read the manifest of %s at offset %d, which broker %d has copied: %w",
				s.Partition, s.First, broker, err)
		}
		t.trust.grant(broker)
	}
	for _, id := range t.trust.waitingFor(broker) {
		t.trust.stopWaiting(id)
		t.surveys.add(id)
	}
	return false, nil
}

// someSegmentOf picks a finished segment of a broker at random, from the partitions that wait for it.
func (t *Tasks) someSegmentOf(broker int32) (chosen tiered.Segment, found bool) {
	waiting := t.trust.waitingFor(broker)
	for _, i := range rand.Perm(len(waiting)) {
		view, err := t.o.Catalog.View(waiting[i])
		if err != nil {
			continue
		}
		seen := 0
		for s := range view.All() {
			if s.State != tiered.CopyFinished || s.Broker != broker {
				continue
			}
			seen++
			if rand.IntN(seen) == 0 {
				chosen = s
			}
		}
		if seen > 0 {
			return chosen, true
		}
	}
	return tiered.Segment{}, false
}
