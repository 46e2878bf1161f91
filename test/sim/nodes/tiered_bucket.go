package nodes

import (
	"cmp"
	"math/rand/v2"
	"strings"
	"sync"
	"time"

	"gregor/internal/storage/objstore"
	"gregor/internal/storage/objstore/storetest"
	"gregor/internal/tiered"
	objects "gregor/internal/tiered/layout"
)

// bucket is the simulated remote store for tiered storage.
type bucket struct {
	objects *storetest.Memory // the objects, which the checks access without faults
	other   *storetest.Memory // the bucket that a misconfigured broker reaches
	layout  *objects.Bucket

	mu        sync.Mutex
	random    *rand.Rand
	faults    faultSource
	trap      *trap
	writtenAt map[string]time.Time    // when the last write of each key reaches the store
	deletedAt map[string]time.Time    // when the first deletion of each key reaches the store
	reads     map[string][]objectRead // by key

	segments map[string]tiered.Segment // by manifest key; used only by the main goroutine
}

// objectRead records a GET request for an object: which process sent it, and when it reaches the
// remote store. That time may be in the future.
type objectRead struct {
	by      *process
	arrives time.Time
}

// faultSource chooses a random fault for a remote store request. It is called with bucket.mu held.
type faultSource func(*rand.Rand, storetest.Request) storetest.Fault

// trap intercepts the next remote store request of a given kind. It sends the requesting process to
// the caught channel, so that the simulation can inject a fault at that moment.
type trap struct {
	op     storetest.Op
	kind   objects.Kind
	hold   chan struct{} // if not nil, the request waits until this is closed
	caught chan *process
}

func newBucket(seed uint64) *bucket {
	b := &bucket{
		objects:   storetest.NewMemory(),
		other:     storetest.NewMemory(),
		random:    rand.New(rand.NewPCG(seed, 3)),
		writtenAt: map[string]time.Time{},
		deletedAt: map[string]time.Time{},
		reads:     map[string][]objectRead{},
		segments:  map[string]tiered.Segment{},
	}
	b.objects.SetPageSize(4)
	b.layout = objects.New(b.objects, objects.Options{})
	return b
}

// clientOf returns a process's client for the remote store, with fault injection. It returns nil if
// the simulation has no remote store.
func (b *bucket) clientOf(p *process) objstore.Store {
	if b == nil {
		return nil
	}
	if p.machine.wrongBucket.Load() {
		return b.other.Client()
	}
	client := b.objects.Client()
	client.SetFaults(func(r storetest.Request) storetest.Fault {
		if t := b.springTrap(p, r); t != nil && t.hold != nil {
			select {
			case <-t.hold:
			case <-p.killed.Done():
			}
		}
		if p.ended.Load() {
			return storetest.Fault{Err: storetest.ErrDown}
		}
		if r.Op == storetest.OpPut && strings.Contains(r.Key, "/broker-") {
			p.hasSavedBackup.Store(true)
		}
		return b.faultOf(p, r)
	})
	return client
}

func (b *bucket) springTrap(p *process, r storetest.Request) *trap {
	b.mu.Lock()
	defer b.mu.Unlock()
	t := b.trap
	if t == nil || p.ended.Load() || r.Op != t.op {
		return nil
	}
	for _, key := range append([]string{r.Key}, r.Keys...) {
		if strings.HasSuffix(key, string(t.kind)) {
			b.trap = nil
			t.caught <- p
			return t
		}
	}
	return nil
}

func (b *bucket) faultOf(p *process, r storetest.Request) storetest.Fault {
	b.mu.Lock()
	defer b.mu.Unlock()
	var fault storetest.Fault
	if b.faults != nil {
		fault = b.faults(b.random, r)
	}
	fault.Delay += time.Duration(1+b.random.IntN(4)) * time.Millisecond
	if fault.Hang || fault.Err != nil || fault.Cut {
		return fault
	}
	arrives := time.Now().Add(fault.Delay + fault.Late)
	if r.Op == storetest.OpPut {
		b.writtenAt[r.Key] = arrives
	}
	if r.Op == storetest.OpGet && !fault.LoseAnswer {
		b.reads[r.Key] = append(b.reads[r.Key], objectRead{p, arrives})
	}
	for _, key := range r.Keys {
		if first := b.deletedAt[key]; first.IsZero() || arrives.Before(first) { // a later request may overtake a slow one
			b.deletedAt[key] = arrives
		}
	}
	return fault
}

func (b *bucket) readsOf(key string) []objectRead {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.reads[key]
}

func (b *bucket) setFaults(faults faultSource) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.faults = faults
}

func (b *bucket) setTrap(t *trap) {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.trap = t
}

func (b *bucket) prefixOf(t *topic) string {
	return b.layout.TopicPrefix(cmp.Or(t.firstName, t.name), t.id)
}

// keysOf returns the keys of a topic's remote objects. It omits an object if a delayed write
// reached the store after the object's deletion. No broker can prevent such orphans, and `gregor
// tiered check` exists to find them.
func (b *bucket) keysOf(t *topic) (keys []string) {
	b.mu.Lock()
	defer b.mu.Unlock()
	for _, key := range b.objects.Keys(b.prefixOf(t)) {
		if deleted := b.deletedAt[key]; deleted.IsZero() || b.writtenAt[key].Before(deleted) {
			keys = append(keys, key)
		}
	}
	return keys
}

// The ways in which a store fails.

func everyRequest(fault storetest.Fault) faultSource {
	return func(*rand.Rand, storetest.Request) storetest.Fault { return fault }
}

func slowAnswers(random *rand.Rand, _ storetest.Request) storetest.Fault {
	return storetest.Fault{Delay: time.Duration(random.Int64N(int64(3 * time.Second)))}
}

func throttling(random *rand.Rand, _ storetest.Request) storetest.Fault {
	if random.IntN(2) == 0 {
		return storetest.Fault{Err: storetest.ErrThrottled}
	}
	return storetest.Fault{}
}

func cutBodies(random *rand.Rand, _ storetest.Request) storetest.Fault {
	return storetest.Fault{Cut: random.IntN(3) == 0}
}

func wrongBytes(random *rand.Rand, _ storetest.Request) storetest.Fault {
	// Often corrupt the first 16 bytes. They hold a batch's base offset, length and leader epoch,
	// which the batch's CRC does not cover.
	return storetest.Fault{Corrupt: random.IntN(2) == 0, CorruptAt: random.IntN([]int{16, 4096}[random.IntN(2)])}
}

func lostAnswers(random *rand.Rand, _ storetest.Request) storetest.Fault {
	if random.IntN(3) > 0 {
		return storetest.Fault{}
	}
	return storetest.Fault{LoseAnswer: true, Late: time.Duration(random.IntN(3)) * 700 * time.Millisecond}
}

func allFaults(random *rand.Rand, r storetest.Request) storetest.Fault {
	sources := []faultSource{slowAnswers, throttling, cutBodies, wrongBytes, lostAnswers}
	return sources[random.IntN(len(sources))](random, r)
}

func rareFaults(random *rand.Rand, r storetest.Request) storetest.Fault {
	if random.IntN(3) > 0 {
		return storetest.Fault{}
	}
	return allFaults(random, r)
}
