package config

import (
	"slices"
	"sync"
	"sync/atomic"
)

// Live is the configuration of a running broker: its properties, overridden by changes at run time
// for the cluster and for this broker.
type Live struct {
	current  atomic.Pointer[Values]
	wanted   atomic.Pointer[overrides] // the settings of the last Update, even if it has failed
	blocked  atomic.Pointer[[]string]  // the listeners with a setting that cannot be resolved
	outdated atomic.Pointer[[]string]  // see BlockOutdated

	alsoBlocks func(listener string) bool // see AlsoBlock; may be nil

	mu     sync.Mutex // guards the fields below, and keeps calls to subscribers in order
	nextID int
	subs   map[int]func(old, new *Values)
}

// NewLive returns a Live with the static properties of a broker, and no dynamic settings.
func NewLive(static *Values) *Live {
	l := &Live{subs: map[int]func(old, new *Values){}}
	l.current.Store(static)
	l.wanted.Store(static.overrides())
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
	l.wanted.Store(l.resolve(defaults, own))
	return l.apply(anySetting)
}

// UpdateAdmission applies the settings that decide who gets in, after Update has failed. It applies
// all of them or none, because a mixture may admit more clients than either side does.
func (l *Live) UpdateAdmission() error {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.apply(decidesAdmission)
}

// apply puts the selected settings of the last Update in force. The caller must hold mu.
func (l *Live) apply(isSelected func(name string) bool) error {
	old := l.Load()
	next, err := old.with(l.wanted.Load(), isSelected)
	if err != nil {
		return err
	}
	if len(old.changedBy(next.overrides())) == 0 {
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
	return l.Load().with(l.resolve(defaults, own), anySetting)
}

// resolve asks the providers once. If a provider fails, a reference keeps the value that the last
// Update has read. The value in force may be older, such as a password that has been revoked since.
func (l *Live) resolve(defaults, own map[string]string) *overrides {
	r := newResolver(l.Load().staticProps(), defaults, own)
	before := l.wanted.Load().references
	ownValues, ownReferences := r.resolve(own, before[SourceBroker])
	defaultValues, defaultReferences := r.resolve(defaults, before[SourceClusterDefault])
	return &overrides{
		values:     map[Source]map[string]string{SourceBroker: ownValues, SourceClusterDefault: defaultValues},
		references: map[Source]references{SourceBroker: ownReferences, SourceClusterDefault: defaultReferences},
	}
}

// HeldBack returns the names of the settings whose change by the last Update is not in force.
func (l *Live) HeldBack() []string { return l.Load().changedBy(l.wanted.Load()) }

// Unresolved returns the settings that the last Update could not resolve, even if it has failed.
func (l *Live) Unresolved() []Unresolved { return unresolvedIn(l.wanted.Load().references) }

// HasReferences reports whether the result of the last Update depends on a config provider.
func (l *Live) HasReferences() bool {
	wanted := l.wanted.Load()
	return slices.ContainsFunc(runTimeSources, func(source Source) bool { return len(wanted.references[source]) > 0 })
}

// OutdatedListeners returns the listeners for which an invalid setting holds back a valid change of
// whom they admit, such as a revoked password. The invalid setting itself does not count.
func (l *Live) OutdatedListeners() []string { return l.Load().listenersOutdatedBy(l.wanted.Load()) }

// Blocked reports whether a listener must refuse all connections, because one of its security
// settings contains a ${...} that cannot be resolved (see [Values.Blocked]), or because of
// BlockOutdated or AlsoBlock.
func (l *Live) Blocked(listener string) bool {
	return slices.Contains(l.BlockedListeners(), listener) || l.alsoBlocks != nil && l.alsoBlocks(listener)
}

// AlsoBlock gives Blocked a further reason. It must be called before any listener is open.
func (l *Live) AlsoBlock(blocks func(listener string) bool) { l.alsoBlocks = blocks }

// BlockOutdated blocks the listeners whose stored settings are not in force, until the next call.
func (l *Live) BlockOutdated(listeners []string) (changed bool) {
	before := l.outdated.Swap(&listeners)
	return !slices.Equal(*before, listeners)
}

// BlockedListeners returns the names of the listeners with a setting that cannot be resolved or
// applied.
func (l *Live) BlockedListeners() []string {
	// An update blocks a listener before it stops being outdated, so read in the opposite order.
	outdated := *l.outdated.Load()
	return sortedSet(slices.Concat(outdated, *l.blocked.Load()))
}

// sortedSet sorts names in place, and returns them without duplicates.
func sortedSet(names []string) []string {
	slices.Sort(names)
	return slices.Compact(names)
}
