// Package relay lets several addresses lead to one ZooKeeper server. Containers that were written
// as an ensemble use it, so that all their clients see one tree (decision 14).
//
// A relay copies bytes, so TLS and logins end at the server. The list of an ensemble does not tell
// the server's ports for clients. So the server announces them on its quorum port, as one line with
// two numbers.
package relay

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"gregor/internal/base/clock"
)

const (
	connectTimeout = 5 * time.Second
	acceptPause    = 100 * time.Millisecond
)

// Announce tells each relay that connects the server's ports without and with TLS, until ctx ends.
// A port that is not open is 0.
func Announce(ctx context.Context, l net.Listener, plain, secure int) {
	accept(ctx, l, func(relay net.Conn) { _, _ = fmt.Fprintln(relay, plain, secure) })
}

// FindApache returns one of the election ports that is open, or "". Servers of Apache ZooKeeper in
// the same ensemble would serve a tree of their own.
func FindApache(ctx context.Context, elections []string) (found string) {
	open := make(chan string)
	for _, address := range elections {
		go func() {
			conn, err := (&net.Dialer{Timeout: time.Second}).DialContext(ctx, "tcp", address)
			if err != nil {
				open <- ""
				return
			}
			_ = conn.Close()
			open <- address
		}()
	}
	for range elections {
		found = max(found, <-open)
	}
	return found
}

// Serve passes the clients of l on to the server whose quorum port is at address, until ctx ends.
// If isSecure is set, they go only to its port for TLS.
func Serve(ctx context.Context, l net.Listener, address string, isSecure bool, log *slog.Logger) {
	var failing atomic.Bool
	accept(ctx, l, func(client net.Conn) {
		server, err := connect(ctx, address, isSecure)
		wasFailing := failing.Swap(err != nil)
		if err != nil {
			if !wasFailing {
				log.Warn("clients are turned away until the member that stores the data answers", "member", address, "error", err)
			}
			return
		}
		defer func() { _ = server.Close() }()
		defer context.AfterFunc(ctx, func() { _ = server.Close() })()
		var sending sync.WaitGroup
		sending.Go(func() {
			_, _ = io.Copy(server, client)
			// The sender of a four-letter command may close its side before the answer comes.
			_ = server.CloseWrite()
		})
		_, _ = io.Copy(client, server)
		_ = errors.Join(client.Close(), server.Close())
		sending.Wait()
	})
}

func connect(ctx context.Context, address string, isSecure bool) (*net.TCPConn, error) {
	dialer := net.Dialer{Deadline: time.Now().Add(connectTimeout)}
	announcer, err := dialer.DialContext(ctx, "tcp", address)
	if err != nil {
		return nil, err
	}
	defer func() { _ = announcer.Close() }()
	_ = announcer.SetDeadline(dialer.Deadline)
	var port, securePort int
	if _, err := fmt.Fscanln(io.LimitReader(announcer, 32), &port, &securePort); err != nil {
		return nil, fmt.Errorf("it does not tell its ports, so give all members gregor's image: %w", err)
	}
	if isSecure {
		port = securePort
	}
	if port == 0 {
		return nil, errors.New("it has no such port, so give all members the same settings for TLS")
	}
	host, _, _ := net.SplitHostPort(address)
	server, err := dialer.DialContext(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(port)))
	if err != nil {
		return nil, err
	}
	return server.(*net.TCPConn), nil
}

// accept serves each connection on a goroutine. When ctx ends, it closes them all and returns.
func accept(ctx context.Context, l net.Listener, serve func(net.Conn)) {
	defer context.AfterFunc(ctx, func() { _ = l.Close() })()
	var running sync.WaitGroup
	defer running.Wait()
	for ctx.Err() == nil {
		conn, err := l.Accept()
		if err != nil {
			clock.Sleep(ctx, acceptPause)
			continue
		}
		running.Go(func() {
			defer func() { _ = conn.Close() }()
			defer context.AfterFunc(ctx, func() { _ = conn.Close() })()
			serve(conn)
		})
	}
}
