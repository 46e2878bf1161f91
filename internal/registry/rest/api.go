package rest

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"log/slog"
	"net/http"
	"runtime"
	"strings"

	"gregor/internal/base/memory"
	"gregor/internal/registry"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

const answerCacheBytes = 32 << 20

// Store reads and writes the schemas topic. Its errors wrap the errors of package registry.
type Store interface {
	// Current returns the registry's state, including every write that any broker acknowledged
	// before the call. If the leader of the schemas topic is unreachable, it waits until ctx ends.
	Current(ctx context.Context) (*subjects.State, error)
	// Recent is like Current, but usually needs no request to the leader, and the state may lack
	// newly registered ids (see subjects.Decision.OnlyNewID). While the leader is unreachable, it
	// returns the last known state. It applies its own timeout.
	Recent(ctx context.Context) (*subjects.State, error)
	// Write calls decide with the current state, and appends the decision's records if nothing else
	// was appended in the meantime. Otherwise it calls decide again. It returns a state that
	// includes the records. An error from decide is returned unchanged.
	Write(ctx context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error)
}

// Guard authenticates requests.
type Guard interface {
	// Admit authenticates a request, and returns its client. If ok is false, Admit has already sent
	// the error response.
	Admit(w http.ResponseWriter, r *http.Request) (caller registry.Caller, ok bool)
}

// Options configure an API. Only Store is required.
type Options struct {
	Store        Store
	Guard        Guard  // if nil, requests are neither authenticated nor authorized
	DefaultLevel string // the default compatibility level; BACKWARD if empty
	Logger       *slog.Logger
	// HasACLs is true if the broker has an authorizer. A lookup that fails in the default context
	// normally searches the other contexts. With ACLs that search is restricted, because contexts
	// may belong to different users.
	HasACLs bool
	// FixedModes refuses each change of a mode. It is Confluent's mode.mutability=false.
	FixedModes bool
	// ClusterID, GroupID and Version are reported under /v1/metadata. GroupID defaults to
	// "schema-registry".
	ClusterID, GroupID, Version string
}

// API is the http.Handler of the registry's REST API. It starts no goroutines, and need not be
// closed.
type API struct {
	o        Options
	routes   []route
	pool     *parsing.Pool
	decoding json.Options
	// answers caches the response bodies for GET /schemas/ids/N. A Version is immutable, so an
	// entry never becomes stale.
	answers *lru.Cache[*subjects.Version, []byte]
	// inflated is a semaphore that limits the concurrent requests with a large decompressed body.
	inflated chan struct{}
}

// New returns the HTTP handler of the schema registry's REST API.
func New(o Options) *API {
	o.DefaultLevel = strings.ToUpper(cmp.Or(o.DefaultLevel, "BACKWARD"))
	o.GroupID = cmp.Or(o.GroupID, "schema-registry")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &API{
		o:        o,
		routes:   routes(),
		decoding: lenientDecoding(),
		pool:     parsing.NewPool(formats.Parse, max(1, runtime.GOMAXPROCS(0)/2)),
		answers:  lru.New[*subjects.Version, []byte](memory.Fit(answerCacheBytes)),
		inflated: make(chan struct{}, maxInflated),
	}
}

func (a *API) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	w.Header().Set("X-Content-Type-Options", "nosniff")
	c := &call{api: a, w: w, r: r, caller: everybody{}, mediaType: mediaV1}
	if a.o.Guard != nil {
		caller, ok := a.o.Guard.Admit(w, r)
		if !ok {
			return
		}
		c.caller = caller
	}
	defer c.close()
	answer, err := c.serve()
	c.audit(err)
	if err != nil {
		c.refuse(err)
		return
	}
	c.reply(answer)
}

// everybody is a registry.Caller with all permissions. It is used if Options.Guard is nil.
type everybody struct{}

func (everybody) May(registry.Operation, string) bool    { return true }
func (everybody) Check(registry.Operation, string) error { return nil }
func (everybody) Changed(registry.Change)                {}
