package interbroker

import "sync"

const (
	// maxLanes is how many requests may wait at one other broker.
	maxLanes = 16
	// firstTryLanes of them are also for requests that may not have to wait. That saves few producers a round trip, while many are
	// served better by a shared connection.
	firstTryLanes = 2
)

// lanes are connections for requests that may wait at the other broker. Each carries one request at a time, because responses keep
// their order. They are opened when they are needed.
type lanes struct {
	links [maxLanes]*Links

	mu   sync.Mutex
	busy map[lane]bool
}

type lane struct {
	broker int32
	index  int
}

// newLanes returns lanes that connect as some links do. The caller must close them.
func newLanes(like *Links) *lanes {
	l := &lanes{busy: map[lane]bool{}}
	for i := range l.links {
		l.links[i] = newLinks(like.connect)
	}
	return l
}

// take returns links whose connection to a broker is the caller's until it calls release; nil if the first n lanes are busy.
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
