package interbroker

import "sync"

const (
	// maxLanes is the maximum number of dedicated connections to each broker. Each carries one
	// request at a time.
	maxLanes = 16
	// A partition leader verifies each transactional write with the transaction coordinator.
	// firstTryLanes is how many of the dedicated connections it may use for first attempts. Retries
	// may use all maxLanes connections.
	//
	// On a dedicated connection the coordinator may delay its response instead of asking for a
	// retry, which saves a round trip. The limit is low because one shared connection is more
	// efficient if there are many producers.
	firstTryLanes = 2
)

// lanes are dedicated connections for requests that a transaction coordinator may be slow to
// answer. Each lane carries one request at a time, because a slow request would delay all responses
// behind it. Lanes are opened on demand.
type lanes struct {
	links [maxLanes]*Links

	mu   sync.Mutex
	busy map[lane]bool
}

type lane struct {
	broker int32
	index  int
}

// newLanes returns lanes that dial in the same way as the given Links. The caller must close them.
func newLanes(like *Links) *lanes {
	l := &lanes{busy: map[lane]bool{}}
	for i := range l.links {
		l.links[i] = newLinks(like.connect)
	}
	return l
}

// take reserves one of the first n lanes to a broker, until the caller calls release. It returns
// nil if all n lanes are busy.
func (l *lanes) take(broker int32, n int) (_ *Links, release func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	for i, links := range l.links[:n] {
		if k := (lane{broker, i}); !l.busy[k] {
			l.busy[k] = true
			return links, func() { l.release(k) }
		}
	}
	return nil, nil
}

func (l *lanes) release(k lane) {
	l.mu.Lock()
	defer l.mu.Unlock()
	delete(l.busy, k)
}

func (l *lanes) close() {
	for _, links := range l.links {
		links.Close()
	}
}
