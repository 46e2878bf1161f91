package login

import (
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"sync/atomic"

	"gregor/internal/base/userfile"
	"gregor/internal/config"
	"gregor/internal/metadata"
)

// Table provides the logins that are in force on the listeners of one server. It reads the SASL
// settings and their files again when its [Reading] is out of date.
type Table struct {
	live   *config.Live
	shared *Shared
	log    *slog.Logger
	image  func() *metadata.Image
	latest atomic.Pointer[Snapshot]
	// isServing is set by Serve. An earlier Snapshot may lack the stored settings, and so have a
	// revoked password. Such a Snapshot must not stand in for invalid settings.
	isServing atomic.Bool

	mu       sync.Mutex // held while files are read
	readings int        // counts the calls of read
}

// Snapshot is the content of a Table at one time. It does not change.
type Snapshot struct {
	Reading
	byListener map[string]entry
}

// entry is the state of one listener.
type entry struct {
	*Listener       // nil if the listener does not use SASL
	err       error // why the latest reading of its settings has failed
	// readIn is the number of the reading that built the Listener. changedIn is that of the last
	// reading that changed who may log in.
	readIn, changedIn int
}

// NewTable returns a Table that has not read anything yet. If shared is nil, each listener loads
// its own keys when a login needs them.
func NewTable(live *config.Live, shared *Shared, log *slog.Logger) *Table {
	t := &Table{live: live, shared: shared, log: log}
	t.latest.Store(&Snapshot{})
	return t
}

// SetImage sets the source of the SCRAM users and delegation tokens. It must be called before Of.
func (t *Table) SetImage(image func() *metadata.Image) { t.image = image }

// Of returns the logins for a connection to a listener, or nil if the listener does not use SASL.
func (t *Table) Of(listener string) *Listener {
	// No file can change the answer for a listener without SASL, so its clients need not wait.
	if v := t.live.Load(); v != t.Latest().Values && t.isWithoutSASL(v, listener) {
		userfile.TryReload(&t.mu, t.refresh)
		return nil
	}
	t.Serve()
	if e, ok := t.Latest().byListener[listener]; ok {
		return e.Listener
	}
	// The listener has been removed, and its port is not closed yet. nil would admit everybody.
	return new(Listener)
}

func (t *Table) isWithoutSASL(v *config.Values, listener string) bool {
	all, _ := t.shared.usesSASL(v) // After an error, no listener is known.
	usesSASL, isKnown := all[listener]
	return isKnown && !usesSASL
}

// Serve is like Refresh, but its logins stay in force if later readings fail. The caller must have
// applied the stored settings.
func (t *Table) Serve() {
	t.Refresh()
	t.isServing.Store(true)
}

// Latest returns what the last reading has put in force. It does not block.
func (t *Table) Latest() *Snapshot { return t.latest.Load() }

// Refresh brings the Table up to date, which may read files.
func (t *Table) Refresh() { t.Latest().Renew(t.live.Load(), &t.mu, t.refresh) }

func (t *Table) refresh() {
	old, v := t.Latest(), t.live.Load()
	if old.IsCurrent(v) {
		return
	}
	next := t.read(v)
	for name, e := range next.byListener {
		switch {
		case e.err == nil || !old.isNews(v, next.err):
		case e.refusesAll():
			t.log.Warn("the SASL settings of a listener are wrong, so nobody can log in", "listener", name, "error", e.err.Error())
		default:
			t.log.Warn("the SASL settings of a listener are wrong, so the previous ones stay in force",
				"listener", name, "error", e.err.Error())
		}
	}
	t.shared.noteSettings(next.err)
	t.latest.Store(next)
}

// read builds the logins of all listeners. A retry includes the healthy listeners too, so that all
// have the same version of a JAAS file.
func (t *Table) read(v *config.Values) *Snapshot {
	t.readings++
	next := map[string]entry{}
	// This also keeps the logins of a removed listener, which serves until it is closed.
	if t.isServing.Load() {
		for name, e := range t.Latest().byListener {
			e.err = nil
			next[name] = e
		}
	}
	usesSASL, err := t.shared.usesSASL(v)
	if err != nil {
		return &Snapshot{NewReading(v, err), next}
	}
	for _, name := range slices.Sorted(maps.Keys(usesSASL)) {
		if !usesSASL[name] {
			next[name] = entry{}
			continue
		}
		e := t.readEntry(v, name, next[name])
		next[name] = e
		switch {
		case e.err == nil:
		case e.refusesAll():
			err = fmt.Errorf("nobody can log in to %s: %w", name, e.err)
		default:
			err = fmt.Errorf("the previous settings stay in force: %w", e.err)
		}
	}
	return &Snapshot{NewReading(v, err), next}
}

// readEntry returns the successor of old. A listener whose settings are invalid keeps its previous
// logins, or refuses every login if it has none.
func (t *Table) readEntry(v *config.Values, name string, old entry) entry {
	logins, err := NewListener(v, name, func() *metadata.Image { return t.image() })
	if err != nil && old.Listener != nil {
		old.err = err
		return old
	}
	t.shared.Attach(name, logins)
	logins.Keep(old.Listener)
	next := entry{Listener: logins, err: err, readIn: t.readings, changedIn: t.readings}
	if old.Listener != nil && logins.admitsSameAs(old.Listener) {
		next.changedIn = old.changedIn
	}
	return next
}

// Preview returns the logins that v describes. They are only for comparison, and serve no client.
func Preview(v *config.Values) *Snapshot { return new(Table).read(v) }
