package monitoring

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"slices"
	"sync/atomic"

	"gregor/internal/auth/acl"
	"gregor/internal/auth/audit"
	"gregor/internal/base/health"
	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/network/web"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/interbroker"
	"gregor/internal/node/monitoring/collect"
	"gregor/internal/registry/access"
)

// Options configure a [Listener]. They are available before the rest of the node has started.
type Options struct {
	Live      *config.Live
	Listeners *listeners.Set
	Health    func() error // why the node has failed, or nil
	Problems  *health.Board
	Audit     *audit.Log // nil if the audit log is off
	Logs      *logging.Logs
	Logger    *slog.Logger
}

// Parts are the components of a running node that the HTTP endpoints use.
type Parts struct {
	NodeID     int32
	Controller *controller.Controller
	Probes     controlplane.Probes
	Broker     *collect.Broker // nil if the node is not a broker; Start fills in Broker.Send
	Brokers    interbroker.Dialer
	Authorizer *acl.Authorizer // nil if the node has none
	// SetAside returns the number and total size of the directories that are kept on disk but no
	// longer served, such as stray logs.
	SetAside func() (directories int, bytes int64)
	// RegistrySocketURL is the URL of this broker's schema registry, with the IP address and port
	// that it listens on. It is "" if the registry is off.
	RegistrySocketURL string
	// InService returns an error unless the active controller has recently confirmed that the
	// broker is unfenced. The field is nil if the node is not a broker.
	InService func() error
	// MetadataDisk returns the disk space of a separate metadata directory. See collect.Parts.
	MetadataDisk func() (collect.Disk, bool)
}

// Listener is the HTTP listener of a node. Without web.listener and web.console.listener it opens
// no port, but its Ready method still works.
type Listener struct {
	o   Options
	web *web.Server // nil without web.listener
	// guard decides who sees names at that port. It is nil without an authorizer, and before Start.
	guard atomic.Pointer[access.Guard]
	port  *listeners.HTTPPort

	consoleWeb  *web.Server // nil without web.console.listener
	consolePort *listeners.HTTPPort

	running   atomic.Bool // true while requests may use the fields below
	parts     Parts
	collector *collect.Collector
	links     *peer.Links // used to ask other brokers for end offsets
	caughtUp  atomic.Bool // true once the replicas have caught up after the start

	lastStopCost atomic.Value // the last result of stopCost, a string
	intent       stopIntent
}

// New returns a Listener that is not open yet.
func New(o Options) *Listener { return &Listener{o: o} }

func (h *Listener) isBroker() bool { return h.parts.Broker != nil }

// Open opens the HTTP ports. It is called before the rest of the node starts, so that /health
// answers during a long log recovery. A second call does nothing. The caller must call Close even
// if Open fails.
func (h *Listener) Open(ctx context.Context) (err error) {
	if len(h.servers()) > 0 {
		return nil
	}
	v := h.o.Live.Load()
	hasConsole := v.String("web.console") != "off"
	if hasConsole && v.String(consoleAddressKey(v)) == "" {
		return errors.New("web.console needs web.listener or web.console.listener, such as http://localhost:8092")
	}
	if v.String(listenerKey) != "" {
		o := web.Options{Metrics: h.scrape, Health: h.o.Health, Ready: h.Ready, StopCost: h.stopCost, ClaimStop: h.claimStop}
		if v.Bool("web.debug.enable") {
			o.Logs = h.o.Logs.Keep()
		}
		if v.HasAuthorizer() {
			o.MaySeeNames = h.maySeeNames
		}
		if h.web, h.port, err = h.openPort(ctx, listenerKey, o); err != nil {
			return err
		}
	}
	if hasConsole && v.Roles().Broker && v.String(consoleKey) != "" {
		h.consoleWeb, h.consolePort, err = h.openPort(ctx, consoleKey, web.Options{})
	}
	return err
}

// servers returns the HTTP servers that are open.
func (h *Listener) servers() []*web.Server {
	return slices.DeleteFunc([]*web.Server{h.web, h.consoleWeb}, func(s *web.Server) bool { return s == nil })
}

// Start enables the endpoints that need a running node: readiness, the full metrics, and the
// console.
func (h *Listener) Start(ctx context.Context, parts Parts) error {
	h.parts = parts
	if len(h.servers()) == 0 {
		h.running.Store(true)
		return nil
	}
	v := h.o.Live.Load()
	if err := h.openMetrics(ctx); err != nil {
		return err
	}
	if h.isBroker() && v.String("web.console") != "off" {
		console, err := h.newConsole(v)
		if err != nil {
			return err
		}
		cmp.Or(h.consoleWeb, h.web).SetConsole(console)
	}
	h.running.Store(true)
	if h.web != nil {
		h.o.Logger.Info("serving HTTP", "url", h.port.URL(), "console", v.String("web.console"))
	}
	if h.consoleWeb != nil {
		h.o.Logger.Info("serving the console", "url", h.consolePort.URL(), "console", v.String("web.console"))
	}
	return nil
}

// URL returns the URL of the HTTP listener, or "" if the setting web.listener is empty.
func (h *Listener) URL() string {
	if h.web == nil {
		return ""
	}
	return h.port.URL()
}

// Drain prepares for shutdown. It makes the readiness check fail, and waits for the HTTP requests
// that still use the node's components.
func (h *Listener) Drain() {
	h.running.Store(false)
	for _, server := range h.servers() {
		server.Drain()
	}
	if h.links != nil {
		h.links.Close()
	}
}

// Close closes the ports.
func (h *Listener) Close() {
	for _, server := range h.servers() {
		server.Close()
	}
	if guard := h.guard.Swap(nil); guard != nil {
		guard.Close()
	}
}
