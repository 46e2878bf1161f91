package monitoring

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"gregor/internal/config"
	"gregor/internal/controller"
	"gregor/internal/controlplane"
	"gregor/internal/interbroker"
	"gregor/internal/listeners"
	"gregor/internal/logging"
	"gregor/internal/metrics/collect"
	"gregor/internal/web"
)

// Options are what the listener needs before the other parts start.
type Options struct {
	Live      *config.Live
	Listeners *listeners.Set
	Health    func() error // why the node has failed, or nil
	Logs      *logging.Logs
	Logger    *slog.Logger
}

// Parts are the parts of a running node.
type Parts struct {
	NodeID     int32
	Controller *controller.Controller
	Probes     controlplane.Probes
	Broker     *collect.Broker // nil if the node is not a broker; Start sets its Send
	Brokers    interbroker.Dialer
	SetAside   func() (directories int, bytes int64) // counts what is kept on the disks but not served
}

// Listener is the HTTP listener of a node. Without web.listener its methods do nothing.
type Listener struct {
	o   Options
	web *web.Server // nil without web.listener
	url string

	running   atomic.Bool // the fields below can be used for requests
	parts     Parts
	collector *collect.Collector
	links     *interbroker.Links // for the metrics of other brokers
	caughtUp  atomic.Bool        // see readiness
}

// New returns a Listener that is not open yet.
func New(o Options) *Listener { return &Listener{o: o} }

func (h *Listener) isBroker() bool { return h.parts.Broker != nil }

// Open opens web.listener before the other parts start, so that /health answers during a long recovery.
func (h *Listener) Open(ctx context.Context) error {
	v := h.o.Live.Load()
	text := v.String("web.listener")
	if text == "" {
		if v.String("web.console") != "off" {
			return errors.New("web.console needs web.listener, such as http://localhost:8092")
		}
		return nil
	}
	u, err := url.Parse(text)
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Port() == "" || strings.TrimSuffix(text, "/") != u.Scheme+"://"+u.Host {
		return fmt.Errorf("web.listener=%s: write it as http://HOST:PORT or https://HOST:PORT; without a host it listens on all addresses", text)
	}
	l := config.Listener{Name: "WEB", Protocol: "PLAINTEXT", Host: u.Hostname()}
	l.Port, _ = strconv.Atoi(u.Port())
	if u.Scheme == "https" {
		l.Protocol = "SASL_SSL" // so only listener.name.web.ssl.client.auth asks clients for certificates
		if slices.ContainsFunc(slices.Concat(h.o.Listeners.Configured.Broker, h.o.Listeners.Configured.Controller), func(other config.Listener) bool { return other.Name == l.Name }) {
			return errors.New("web.listener with https uses the settings listener.name.web.*, so no other listener may be named WEB; rename it")
		}
	}
	if err := h.o.Listeners.Security.Prepare(l); err != nil {
		return fmt.Errorf("web.listener: %w", err)
	}
	port, err := new(net.ListenConfig).Listen(ctx, "tcp", u.Host)
	if err != nil {
		return fmt.Errorf("cannot open web.listener=%s: %w; choose another port", text, err)
	}
	h.url = u.Scheme + "://" + net.JoinHostPort(cmp.Or(l.Host, "localhost"), strconv.Itoa(port.Addr().(*net.TCPAddr).Port))
	o := web.Options{Metrics: h.scrape, Health: h.o.Health, Ready: h.readiness, Logger: h.o.Logger}
	if v.Bool("web.debug.enable") {
		o.Logs = h.o.Logs.Keep()
	}
	if listeners.UsesTLS(l) {
		o.TLS = h.o.Listeners.Security.Server(l).HTTPS()
	}
	h.web = web.Serve(port, o)
	return nil
}

// Start adds what needs a running node.
func (h *Listener) Start(ctx context.Context, parts Parts) error {
	if h.web == nil {
		return nil
	}
	v := h.o.Live.Load()
	h.parts = parts
	if err := h.openMetrics(ctx); err != nil {
		return err
	}
	if h.isBroker() && v.String("web.console") != "off" {
		console, err := h.newConsole(v)
		if err != nil {
			return err
		}
		if console != nil {
			h.web.SetConsole(console)
		}
	}
	h.running.Store(true)
	h.o.Logger.Info("serving HTTP", "url", h.url, "console", v.String("web.console"))
	return nil
}

// URL returns the address of web.listener, or "".
func (h *Listener) URL() string { return h.url }

// Drain makes the node not ready, and returns when no request uses its parts any more.
func (h *Listener) Drain() {
	h.running.Store(false)
	if h.web != nil {
		h.web.Drain()
	}
	if h.links != nil {
		h.links.Close()
	}
}

// Close closes the listener.
func (h *Listener) Close() {
	if h.web != nil {
		h.web.Close()
	}
}
