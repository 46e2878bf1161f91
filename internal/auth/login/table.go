package login

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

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

	mu sync.Mutex // held while files are read
	// isServing is set by the first connection. An earlier Snapshot may lack the stored settings,
	// and so have a revoked password. Such a Snapshot must not stand in for invalid settings.
	isServing bool
}

// Snapshot is the content of a Table at one time. It does not change.
type Snapshot struct {
	Reading
	byListener map[string]*Listener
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
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refresh()
	t.isServing = true
	return t.Latest().byListener[listener]
}

// Latest returns what the last call of Of or Refresh has put in force. It does not block.
func (t *Table) Latest() *Snapshot { return t.latest.Load() }

// Refresh brings the Table up to date, which may read files.
func (t *Table) Refresh() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.refresh()
}

func (t *Table) refresh() {
	old, v := t.Latest(), t.live.Load()
	if old.IsCurrent(v) {
		return
	}
	byListener, err := t.read(v)
	if old.isNews(v, err) {
		t.log.Warn("the SASL settings of a listener are wrong, so the previous ones stay in force", "error", err.Error())
	}
	t.shared.noteSettings(err)
	t.latest.Store(&Snapshot{NewReading(v, err), byListener})
}

// read builds the logins of all listeners. A listener whose settings are invalid keeps its previous
// logins, or refuses every login if it has none.
func (t *Table) read(v *config.Values) (map[string]*Listener, error) {
	next := map[string]*Listener{}
	// This also keeps the logins of removed listeners. Such a listener accepts connections until it
	// is closed, and would otherwise admit clients without a login.
	if t.isServing {
		maps.Copy(next, t.Latest().byListener)
	}
	all, err := v.Listeners()
	if err != nil {
		return next, err
	}
	var errs []error
	for _, l := range slices.Concat(all.Broker, all.Controller) {
		if !strings.HasPrefix(l.Protocol, "SASL_") {
			delete(next, l.Name)
			continue
		}
		old := next[l.Name]
		logins, err := NewListener(v, l.Name, func() *metadata.Image { return t.image() })
		if err != nil {
			errs = append(errs, fmt.Errorf("the logins of %s were not changed: %w", l.Name, err))
		}
		if err == nil || old == nil {
			t.shared.Attach(l.Name, logins)
			logins.Keep(old)
			next[l.Name] = logins
		}
	}
	return next, errors.Join(errs...)
}

// Preview returns the logins that v describes. They are only for comparison, and serve no client.
func Preview(v *config.Values) *Snapshot {
	byListener, err := new(Table).read(v)
	return &Snapshot{NewReading(v, err), byListener}
}
