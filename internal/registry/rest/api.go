package rest

import (
	"cmp"
	"context"
	"log/slog"
	"net/http"
	"runtime"
	"strings"

	"github.com/go-json-experiment/json"

	"gregor/internal/registry"
	"gregor/internal/registry/formats"
	"gregor/internal/registry/lru"
	"gregor/internal/registry/parsing"
	"gregor/internal/registry/subjects"
)

const answerCacheBytes = 32 << 20

// Store is the topic of the schemas. Its errors wrap those of package registry.
type Store interface {
	// Current has every write that any broker acknowledged before the call. It waits for a leader until ctx ends.
	Current(ctx context.Context) (*subjects.State, error)
	// Recent is nearly free. It lacks at most decisions with OnlyNewID. While the leader cannot be reached it is the last known state.
	// It limits its own wait.
	Recent(ctx context.Context) (*subjects.State, error)
	// Write calls decide with a current state, and appends its records if the log still ends there. Otherwise it calls decide again.
	// It returns a state that has the records. An error of decide is returned as it is.
	Write(ctx context.Context, decide func(*subjects.State) (subjects.Decision, error)) (*subjects.State, error)
}

// Guard says who has sent a request.
type Guard interface {
	// Admit logs a request in. If ok is false it has answered the request itself.
	Admit(w http.ResponseWriter, r *http.Request) (caller registry.Caller, ok bool)
}

// Options configure an API. Only Store is required.
type Options struct {
	Store        Store
	Guard        Guard  // nil lets everybody do everything
	DefaultLevel string // BACKWARD if empty
	Logger       *slog.Logger
	// HasACLs says that contexts may have different owners. Then no context answers in the place of the default one.
	HasACLs bool
	// These are for /v1/metadata. GroupID is schema-registry if empty.
	ClusterID, GroupID, Version string
}

// API is an http.Handler. It has no goroutine, and needs no closing.
type API struct {
	o        Options
	routes   []route
	pool     *parsing.Pool
	decoding json.Options
	// answers has the bodies for GET /schemas/ids/N. A Version never changes, so they never become stale.
	answers *lru.Cache[*subjects.Version, []byte]
	// inflated has an element for each request whose compressed body was large.
	inflated chan struct{}
}

// New returns the handler of all routes.
func New(o Options) *API {
	o.DefaultLevel = strings.ToUpper(cmp.Or(o.DefaultLevel, "BACKWARD"))
	o.GroupID = cmp.Or(o.GroupID, "schema-registry")
	o.Logger = cmp.Or(o.Logger, slog.New(slog.DiscardHandler))
	return &API{
		o:        o,
		routes:   routes(),
		decoding: lenientDecoding(),
		pool:     parsing.NewPool(formats.Parse, max(1, runtime.GOMAXPROCS(0)/2)),
		answers:  lru.New[*subjects.Version, []byte](answerCacheBytes),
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

// everybody is the caller where there is no guard.
type everybody struct{}

func (everybody) May(registry.Operation, string) bool    { return true }
func (everybody) Check(registry.Operation, string) error { return nil }
func (everybody) Changed(registry.Change)                {}
