package config

import (
	"maps"
	"sync"
	"sync/atomic"
)

// Live is the configuration of a running broker: its properties, overridden by changes at run time for the cluster
// and for this broker.
type Live struct {
	current atomic.Pointer[Values]

	mu       sync.Mutex // guards the fields below, and keeps calls to subscribers in order
	static   map[string]string
	defaults map[string]string
	own      map[string]string
	nextID   int
	subs     map[int]func(old, new *Values)
}

// NewLive starts with the properties of a broker.
func NewLive(static *Values) *Live {
	l := &Live{static: static.layers[len(static.layers)-1].props, subs: map[int]func(old, new *Values){}}
	l.current.Store(static)
	return l
}

// SetStatic replaces the properties with a copy that has values found during the start, such as a node id that ZooKeeper has
// generated. It must be called before the first Update, and does not call the subscribers.
func (l *Live) SetStatic(static *Values) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.static = static.layers[len(static.layers)-1].props
	l.current.Store(static)
}

// Load returns the current values. It does not block.
func (l *Live) Load() *Values { return l.current.Load() }

// Subscribe calls f after each change with the old and the new values, one call at a time. f must return quickly and
// must not call Update or Subscribe. The caller ends the subscription with cancel.
func (l *Live) Subscribe(f func(old, new *Values)) (cancel func()) {
	l.mu.Lock()
	defer l.mu.Unlock()
	id := l.nextID
	l.nextID++
	l.subs[id] = f
	return func() {
		l.mu.Lock()
		defer l.mu.Unlock()
		delete(l.subs, id)
	}
}

// Update replaces all settings made at run time: the cluster-wide ones and this broker's own. If a value is invalid,
// nothing changes.
func (l *Live) Update(defaults, own map[string]string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if maps.Equal(l.defaults, defaults) && maps.Equal(l.own, own) {
		return nil
	}
	next, err := newValues(ScopeBroker, nil,
		layer{SourceBroker, own}, layer{SourceClusterDefault, defaults}, layer{SourceStatic, l.static})
	if err != nil {
		return err
	}
	if err := checkBroker(next); err != nil {
		return err
	}
	l.defaults, l.own = defaults, own
	old := l.current.Swap(next)
	for id := range l.nextID {
		if f := l.subs[id]; f != nil {
			f(old, next)
		}
	}
	return nil
}
