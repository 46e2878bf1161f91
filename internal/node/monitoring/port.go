package monitoring

import (
	"context"
	"net"

	"gregor/internal/config"
	"gregor/internal/network/listeners"
	"gregor/internal/network/web"
)

// The settings with the addresses of the HTTP ports.
const (
	listenerKey = "web.listener"
	consoleKey  = "web.console.listener"
)

// openPort starts an HTTP server at the address in the setting key. It returns the server and its
// port.
func (h *Listener) openPort(ctx context.Context, key string, o web.Options) (*web.Server, *listeners.HTTPPort, error) {
	port, err := h.o.Listeners.PrepareHTTP(key, config.WebListener)
	if err != nil {
		return nil, nil, err
	}
	socket, err := port.Open(ctx, func(ctx context.Context, addr string) (net.Listener, error) {
		return new(net.ListenConfig).Listen(ctx, "tcp", addr)
	})
	if err != nil {
		return nil, nil, err
	}
	if port.TLS != nil {
		o.TLS = port.TLS.HTTPS()
		o.Blocked = port.Blocked
	}
	o.Hosts = port.Hosts(h.o.Live.Load().List("web.allowed.hosts"))
	o.Logger = h.o.Logger
	o.Problems = h.o.Problems
	return web.Serve(socket, o), port, nil
}
