package service

import (
	"net"
	"net/http"
	"time"

	"gregor/internal/network/web"
	"gregor/internal/registry/rest"
)

// apiVersion is the release of Confluent's registry whose API is implemented.
const apiVersion = "8.3.1"

// The limits of the HTTP server. It supports only HTTP/1, so a connection has one request at a
// time, and closing the connection frees all its resources.
const (
	maxConnections  = 5000
	maxHeaderBytes  = 16 << 10
	headerTimeout   = 10 * time.Second
	transferTimeout = 30 * time.Second // limits reading a request, and writing a large response
	drainTimeout    = time.Second      // how long Close waits for running requests
	requestTimeout  = 2 * time.Minute
	// idleTimeout is longer than the idle timeouts of clients and proxies, so that they close an
	// idle connection before the server does.
	idleTimeout = 2 * time.Minute
)

// NewAPI returns the registry's API, with a limit on the memory that its clients can hold.
func NewAPI(o rest.Options) http.Handler {
	o.Version = apiVersion
	return limitMemory(rest.New(o))
}

// ServePort serves a handler with the registry's limits. The caller must call ClosePort.
func ServePort(socket net.Listener, handler http.Handler, o web.PortOptions) *web.Port {
	server := &http.Server{
		Handler: handler, MaxHeaderBytes: maxHeaderBytes,
		ReadHeaderTimeout: headerTimeout, ReadTimeout: transferTimeout, WriteTimeout: requestTimeout, IdleTimeout: idleTimeout,
	}
	o.MaxConnections = min(maxConnections, max(1, o.MaxConnections))
	return web.ServePort(socket, server, o)
}

// ClosePort lets running requests finish for a moment, and closes the port.
func ClosePort(port *web.Port) {
	port.Drain(drainTimeout)
	port.Close()
}
