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

// UnreachableError means that no broker could be reached within the time limit, or that no host
// name could be resolved. It is fatal for the tool. It has no Unwrap method, because the client
// library would retry if it saw the underlying network error.
type UnreachableError struct {
	// Option is the option that supplied the addresses. Empty means --bootstrap-server.
	Option string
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
	return fmt.Sprintf(
		"No %s could be reached at %s within %s: %v. Is one running there? Correct %s, or wait longer with default.api.timeout.ms in the --command-config file.",
		kind, strings.Join(e.Seeds, ","), e.After, dialFailure(e.Last), option)
}

// Complete marks the message as self-explanatory, so that tool.Explain adds no advice.
func (e *UnreachableError) Complete() {}

// unknownHost returns the DNS error in err if it says that a host does not exist, else nil.
func unknownHost(err error) *net.DNSError {
	if dns, ok := errors.AsType[*net.DNSError](err); ok && dns.IsNotFound {
		return dns
	}
	return nil
}

// dialer connects to brokers. Until the first connection succeeds, it tries all bootstrap addresses
// in turn, warns periodically, and gives up after a timeout, so that a wrong address does not look
// like a slow cluster. If no host name resolves, it gives up at once, as Kafka's tools do. After
// the first connection, retries are left to the client library.
type dialer struct {
	warnings io.Writer
	// option names the command line option that gave the bootstrap addresses.
	option string
	seeds  []string
	tls    *tls.Client // nil for plaintext
	// timeout limits the total time, including retries, until the first connection succeeds. Zero
	// means no limit.
	timeout time.Duration
	// setup is the timeout for one TCP connection attempt. The TLS handshake gets the same time
	// again. Zero means dialTimeout.
	setup time.Duration
	// withdraws makes each connection a withdrawingConn. Every request must then expect an answer.
	withdraws bool

	mu           sync.Mutex
	hasConnected bool
	warned       time.Time
}

const (
	dialTimeout  = 10 * time.Second
	dialPause    = 100 * time.Millisecond
	warnInterval = 10 * time.Second
)

// DialContext connects to a broker. It is passed to kgo.Dialer.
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
			if _, ok := errors.AsType[*tlsError](err); ok {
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
		if d.timeout > 0 && time.Since(began)+dialPause > d.timeout {
			return nil, &UnreachableError{Option: d.option, Seeds: d.seeds, After: d.timeout, Last: last}
		}
		if !clock.Sleep(ctx, dialPause) {
			return nil, ctx.Err()
		}
	}
}

// IsFinal reports whether a connection failed permanently: no broker was reached within the
// timeout, the TLS handshake was rejected, or no credentials could be obtained.
func IsFinal(err error) bool {
	var unreachable *UnreachableError
	var handshake *tlsError
	return errors.As(err, &unreachable) || errors.As(err, &handshake) || errors.As(err, new(credentialError))
}

// tlsError is a failed handshake. The broker is running, so a retry is useless.
type tlsError struct{ err error }

func (e *tlsError) Error() string { return e.err.Error() }

// Complete marks the message as self-explanatory, so that tool.Explain adds no advice.
func (e *tlsError) Complete() {}

func (e *tlsError) Unwrap() error { return e.err }

func (d *dialer) once(ctx context.Context, network, address string) (net.Conn, error) {
	timeout := cmp.Or(d.setup, dialTimeout)
	plain := &net.Dialer{Timeout: timeout}
	conn, err := plain.DialContext(ctx, network, address)
	if err != nil {
		return nil, err
	}
	secured, err := d.secure(ctx, conn, address, timeout)
	if tcp, isTCP := conn.(*net.TCPConn); err == nil && isTCP && d.withdraws {
		return &withdrawingConn{Conn: secured, tcp: tcp}, nil
	}
	return secured, err
}

func (d *dialer) secure(ctx context.Context, conn net.Conn, address string, timeout time.Duration) (net.Conn, error) {
	if d.tls == nil {
		return conn, nil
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
	return d.hasConnected
}

func (d *dialer) succeeded() {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.hasConnected = true
	d.warned = time.Time{}
}

func (d *dialer) warn(address string, err error) {
	d.mu.Lock()
	defer d.mu.Unlock()
	if !d.warned.IsZero() && time.Since(d.warned) < warnInterval {
		return
	}
	d.warned = time.Now()
	fmt.Fprintf(d.warnings, "WARN Connection to %s could not be established: %v. Trying again.\n", address, dialFailure(err))
}

// dialFailure returns the cause of a failed dial, for use inside a sentence. It removes the final
// period that Windows puts in its error texts.
func dialFailure(err error) string {
	return strings.TrimSuffix(fmt.Sprint(tool.Cause(err)), ".")
}
