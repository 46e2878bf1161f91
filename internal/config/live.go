package config

import (
	"errors"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
)

// Live is the configuration of a running broker: its properties, overridden by changes at run time
// for the cluster and for this broker.
type Live struct {
	current  atomic.Pointer[Values]
	blocked  atomic.Pointer[[]string] // the listeners with a setting that cannot be resolved
	outdated atomic.Pointer[[]string] // see BlockOutdated

	alsoBlocks func(listener string) bool // see AlsoBlock; may be nil

	mu     sync.Mutex // guards the fields below, and keeps calls to subscribers in order
	nextID int
	subs   map[int]func(old, new *Values)
}

// NewLive returns a Live with the static properties of a broker, and no dynamic settings.
func NewLive(static *Values) *Live {
	l := &Live{subs: map[int]func(old, new *Values){}}
	l.current.Store(static)
	l.blocked.Store(new([]string))
	l.outdated.Store(new([]string))
	return l
}

// SetStatic replaces the static properties, to add values that were discovered at startup, such as
// a node id that ZooKeeper has generated. It must be called before the first Update, and does not
// notify the subscribers.
func (l *Live) SetStatic(static *Values) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.current.Store(static)
}

// Load returns the current values. It does not block.
func (l *Live) Load() *Values { return l.current.Load() }

// Subscribe calls f after each change with the old and the new values, one call at a time. f must
// return quickly and must not call Update or Subscribe. The caller ends the subscription with
// cancel.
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

// Update replaces all dynamic settings. The first map contains the cluster-wide defaults, and the
// second the settings of this broker. If a value is invalid, nothing changes. Each call resolves
// the references to config providers again. A reference that cannot be resolved does not keep the
// other settings from being applied; see [Values.Unresolved].
func (l *Live) Update(defaults, own map[string]string) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	old := l.Load()
	next, err := l.Preview(defaults, own)
	if err != nil {
		return err
	}
	if next.SameAtRunTime(old) {
		l.current.Store(next)
		return nil
	}
	// If a dynamic security setting contains a ${...} that cannot be resolved, its value from the
	// properties file applies instead. That value may admit more clients, so the listener must
	// refuse all connections.
	//
	// The loop below updates the subscribers one by one, so for a moment both configurations are in
	// use. During that time, block every listener that either configuration blocks.
	blocked := next.blockedListeners()
	l.blocked.Store(new(append(old.blockedListeners(), blocked...)))
	l.current.Store(next)
	for id := range l.nextID {
		if f := l.subs[id]; f != nil {
			f(old, next)
		}
	}
	l.blocked.Store(&blocked)
	return nil
}

// Preview returns the configuration that Update would produce, without applying it.
func (l *Live) Preview(defaults, own map[string]string) (*Values, error) {
	old := l.Load()
	static := old.layers[len(old.layers)-1]
	r := newResolver(static.props, defaults, own)
	ownValues, ownReferences := r.resolve(own, old.references[SourceBroker])
	defaultValues, defaultReferences := r.resolve(defaults, old.references[SourceClusterDefault])
	next, err := newValues(ScopeBroker, nil, layer{SourceBroker, ownValues}, layer{SourceClusterDefault, defaultValues}, static)
	if err != nil {
		return nil, err
	}
	next.leftovers = old.leftovers
	next.references = map[Source]references{SourceBroker: ownReferences, SourceClusterDefault: defaultReferences}
	if err := checkBroker(next); err != nil {
		return nil, errors.New(next.Redact(err.Error()))
	}
	return next, nil
}

// Blocked reports whether a listener must refuse all connections, because one of its security
// settings contains a ${...} that cannot be resolved (see [Values.Blocked]), or because of
// BlockOutdated or AlsoBlock.
func (l *Live) Blocked(listener string) bool {
	return slices.Contains(l.BlockedListeners(), listener) || l.alsoBlocks != nil && l.alsoBlocks(listener)
}

// AlsoBlock gives Blocked a further reason. It must be called before any listener is open.
func (l *Live) AlsoBlock(blocks func(listener string) bool) { l.alsoBlocks = blocks }

// BlockOutdated blocks the listeners whose stored settings are not in force, until the next call.
func (l *Live) BlockOutdated(listeners []string) { l.outdated.Store(&listeners) }

// BlockedListeners returns the names of the listeners with a setting that cannot be resolved or
// applied.
func (l *Live) BlockedListeners() []string {
	// An update blocks a listener before it stops being outdated, so read in the opposite order.
	outdated := *l.outdated.Load()
	return slices.Concat(outdated, *l.blocked.Load())
}

// SameAtRunTime reports whether v and other have the same dynamic settings, both as written and as
// resolved.
func (v *Values) SameAtRunTime(other *Values) bool {
	for _, source := range runTimeSources {
		same := func(a, b reference) bool { return a.written == b.written }
		if !maps.Equal(v.layer(source), other.layer(source)) || !maps.EqualFunc(v.references[source], other.references[source], same) {
			return false
		}
	}
	return true
}

// runTimeSources lists the sources of dynamic settings, in order of precedence.
var runTimeSources = []Source{SourceBroker, SourceClusterDefault}

// layer returns the properties of one source.
func (v *Values) layer(source Source) map[string]string {
	for _, l := range v.layers {
		if l.source == source {
			return l.props
		}
	}
	return nil
}
