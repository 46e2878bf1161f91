package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"time"

	"gregor/internal/auth/tls"
	"gregor/internal/base/clock"
	"gregor/internal/cli/tool"
)

// UnreachableError means that no broker could be reached within the time limit, or that no host name could be resolved. It
// ends the tool. It does not unwrap: the client would retry because of the error inside.
type UnreachableError struct {
	Option string // that gave the addresses; "": --bootstrap-server
	Seeds  []string
	After  time.Duration
	Last   error
}

func (e *UnreachableError) Error() string {
	kind, option := "broker", bootstrapServer
	if e.Option == bootstrapController {
		kind, option = "controller", e.Option
	}
	if dns := unknownHost(e.Last); dns != nil {
		return fmt.Sprintf("No address is known for host %q. Correct %s.", dns.Name, option)
	}
	return fmt.Sprintf("No %s could be reached at %s within %s: %v. Is one running there? Correct %s, or wait longer with default.api.timeout.ms in the --command-config file.",
		kind, strings.Join(e.Seeds, ","), e.After, tool.Cause(e.Last), option)
}

// Complete says that the text needs no explanation.
func (e *UnreachableError) Complete() {}

// unknownHost returns the DNS error in err if it says that a host does not exist, else nil.
func unknownHost(err error) *net.DNSError {
	var dns *net.DNSError
	if errors.As(err, &dns) && dns.IsNotFound {
		return dns
	}
	return nil
}

// dialer connects to brokers. Until the first connection succeeds it tries all bootstrap addresses in turn, warns now and
// then, and gives up after its patience, so that a wrong address does not look like a slow cluster. If no host name exists
// it gives up at once, as Kafka's tools do. After the first connection, the client decides what to retry.
type dialer struct {
	warnings io.Writer
	option   string // that gave the addresses
	seeds    []string
	tls      *tls.Client   // nil for plaintext
	patience time.Duration // 0 for no limit
	setup    time.Duration // for one connection, and again for its TLS handshake; 0 for dialTimeout

	mu     sync.Mutex
	ever   bool
	warned time.Time
}

const (
	dialTimeout  = 10 * time.Second
	dialPause    = 100 * time.Millisecond
	warnInterval = 10 * time.Second
)

// DialContext has the signature that kgo.Dialer wants.
func (d *dialer) DialContext(ctx context.Context, network, address string) (net.Conn, error) {
	addresses := []string{address}
	waiting := !d.connected() && slices.Contains(d.seeds, address)
	if waiting {
		for _, seed := range d.seeds {
			if seed != address {
				addresses = append(addresses, seed)
			}
		}
	}
	began := time.Now()
	for {
		var last error
		unknown := 0
		for _, a := range addresses {
			conn, err := d.once(ctx, network, a)
			if err == nil {
				d.succeeded()
				return conn, nil
			}
			if ctx.Err() != nil {
				return nil, err
			}
			last = err
			var handshake *tlsError
			if errors.As(err, &handshake) {
				return nil, err
			}
			if unknownHost(err) != nil {
				unknown++
			} else {
				d.warn(a, err)
			}
		}
		if !waiting {
			return nil, last
		}
		if unknown == len(addresses) {
			return nil, &UnreachableError{Option: d.option, Seeds: d.seeds, Last: last}
		}
		if d.patience > 0 && time.Since(began)+dialPause > d.patience {
			return nil, &UnreachableError{Option: d.option, Seeds: d.seeds, After: d.patience, Last: last}
		}
		if !clock.Sleep(ctx, dialPause) {
			return nil, ctx.Err()
		}
	}
}

// IsFinal reports whether a connection failed in a way that a retry does not change: no broker was reached for a long time, the TLS
// settings do not fit, or there is nothing to log in with.
func IsFinal(err error) bool {
	var unreachable *UnreachableError
	var handshake *tlsError
	return errors.As(err, &unreachable) || errors.As(err, &handshake) || errors.As(err, new(credentialError))
}

// tlsError is a failed handshake. The broker is running, so a retry is useless.
type tlsError struct{ err error }

func (e *tlsError) Error() string { return e.err.Error() }

// Complete says that the text needs no explanation.
func (e *tlsError) Complete() {}

func (e *tlsError) Unwrap() error { return e.err }

func (d *dialer) once(ctx context.Context, network, address string) (net.Conn, error) {
	timeout := cmp.Or(d.setup, dialTimeout)
	plain := &net.Dialer{Timeout: timeout}
	conn, err := plain.DialContext(ctx, network, address)
	if err != nil || d.tls == nil {
		return conn, err
	}
	host, _, _ := net.SplitHostPort(address)
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	secured, err := d.tls.Connect(ctx, conn, host)
	if err != nil {
		_ = conn.Close()
		return nil, &tlsError{err}
	}
	return secured, nil
}

func (d *dialer) connected() bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.ever
}

func (d *dialer) succeeded() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.ever = true
	d.warned = time.Time{}
}

func (d *dialer) warn(address string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.warned.IsZero() && time.Since(d.warned) < warnInterval {
		return
	}
	d.warned = time.Now()
	fmt.Fprintf(d.warnings, "WARN Connection to %s could not be established: %v. Trying again.\n", address, tool.Cause(err))
}
