package tls

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"slices"
)

// NewNodeServer is like NewServer, but for a listener on which the nodes of a cluster connect to
// each other. The same settings also configure [Server.Client], and changes apply to both sides at
// once. A change is refused if it would cut this node off from the others.
func NewNodeServer(s Settings, log *slog.Logger) (*Server, error) {
	return newServer(s, log, true)
}

// HasKeyStore reports whether a key store is configured.
func (s Settings) HasKeyStore() bool { return s.keyStore().isSet() }

// Client returns the Client that shares this server's settings. s must come from NewNodeServer.
func (s *Server) Client() *Client { return &Client{server: s, log: s.log} }

// CheckOwnClient returns an error if two nodes with the current settings could not connect to each
// other. s must come from NewNodeServer.
func (s *Server) CheckOwnClient() error {
	current := s.current.Load()
	return tryHandshake(current.client, current)
}

// cutOffError means that nodes could not connect to each other with the proposed TLS settings.
type cutOffError struct {
	direction string
	err       error
}

func (e *cutOffError) Unwrap() error { return e.err }

func (e *cutOffError) Error() string {
	return fmt.Sprintf("nodes connect to each other at this listener, and %s: %v. To change the authority, first add the new one to the "+
		"trust stores of all nodes, then change their key stores, and then remove the old one", e.direction, e.err)
}

// Nodes get new TLS settings one at a time. So Kafka accepts new settings only if three trial
// handshakes succeed: new client to new server, new to old, and old to new.
//
// A node runs these trials against itself, assuming that the other nodes have the same settings. A
// failed trial proves nothing if even the handshake from old to old fails, so gregor is more
// lenient then. That happens in two cases:
//   - The node trusts the other nodes' certificates, but not its own.
//   - The old certificate has expired. It must still be possible to renew it.

// checkAmongNew checks that two nodes with the new TLS settings can connect to each other. It
// tolerates a failure if the old settings fail the same test. There is one exception: if the old
// settings fail on a certificate's validity dates, and the new ones for another reason, it returns
// an error.
func checkAmongNew(old, next *serverConfig) error {
	after := tryHandshake(next.client, next)
	if after == nil {
		return nil
	}
	before := tryHandshake(old.client, old)
	onlyExpired := errors.Is(before, errDates) && !errors.Is(after, errDates)
	if before == nil || onlyExpired {
		return &cutOffError{"two nodes with the new settings could not", after}
	}
	return nil
}

// checkWithOld checks that a node with the new TLS settings and a node with the old ones can
// connect to each other, in both directions. It skips the check if the old settings fail even
// against themselves.
func checkWithOld(old, next *serverConfig) error {
	if tryHandshake(old.client, old) != nil {
		return nil
	}
	if err := tryHandshake(old.client, next); err != nil {
		return &cutOffError{"a node with the old settings could not connect to one with the new", err}
	}
	if err := tryHandshake(next.client, old); err != nil {
		return &cutOffError{"a node with the new settings could not connect to one with the old", err}
	}
	return nil
}

// tryHandshake does a handshake in memory. As in Kafka, the name of the host is not checked.
func tryHandshake(client *clientConfig, server *serverConfig) error {
	near, far := memoryPipe()
	served := make(chan error, 1)
	go func() {
		defer far.closeWrite()
		config := &tls.Config{GetConfigForClient: server.forClient}
		served <- runHandshake(context.Background(), tls.Server(far, config), &serverHandshake{selfTest: true})
	}()
	withoutHost := *client
	withoutHost.checkHost, withoutHost.selfTest = false, true
	_, clientErr := withoutHost.connect(context.Background(), near, "")
	near.closeWrite()
	serverErr := <-served
	switch {
	case errors.As(clientErr, new(*refusal)), serverErr == nil && clientErr != nil:
		return fmt.Errorf("the client refuses the server, because %w", clientErr)
	case serverErr != nil:
		return fmt.Errorf("the server refuses the client, because %w", serverErr)
	}
	return nil
}

// memoryConn is one end of an in-memory connection. Unlike net.Pipe, it lets both ends write at the
// same time. That happens if one end sends a TLS alert while the other is still writing.
type memoryConn struct {
	net.Conn // an unused net.Pipe end, which supplies the remaining methods
	in       <-chan []byte
	out      chan<- []byte
	unread   []byte
}

func memoryPipe() (near, far *memoryConn) {
	const maxWrites = 64 // more writes than a handshake makes, so Write never blocks
	there, back := make(chan []byte, maxWrites), make(chan []byte, maxWrites)
	a, b := net.Pipe()
	return &memoryConn{Conn: a, in: back, out: there}, &memoryConn{Conn: b, in: there, out: back}
}

func (c *memoryConn) Read(b []byte) (int, error) {
	for len(c.unread) == 0 {
		var open bool
		c.unread, open = <-c.in
		if !open {
			return 0, io.EOF
		}
	}
	n := copy(b, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}

func (c *memoryConn) Write(b []byte) (int, error) {
	c.out <- slices.Clone(b)
	return len(b), nil
}

// closeWrite signals EOF to the other end. The writer calls it once, after its last Write.
func (c *memoryConn) closeWrite() { close(c.out) }
