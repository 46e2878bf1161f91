package membership

import (
	"bytes"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	greeterConns      = 256              // at the same time: the controllers, and the brokers that look for their cluster
	greeterFrame      = 64 << 10         // largest request: a login with a token or ticket that lists many groups
	greeterTimeout    = 10 * time.Second // for the next request of a connection
	greeterAPIVersion = 4                // the highest version of ApiVersions
)

// greeter answers Hello on the controller listeners while the node does not know its cluster yet. It closes the
// connection at any other request. The client reconnects, and finds the controller's own server later. It also tells gregor
// doctor what the node waits for.
type greeter struct {
	who       func() peer.Identity
	called    func(principal string, c Caller) // gets what each request shows about its sender
	shapes    func() *wire.Shapes
	logins    *greeterLogins
	diagnosis diagnosis

	accepting sync.WaitGroup
	talking   sync.WaitGroup
	listeners []net.Listener

	mu     sync.Mutex
	conns  []*greetedConn // the oldest first
	closed bool
}

// greetedConn is a connection that the greeter has accepted.
type greetedConn struct {
	wire.EarlyConn
	listener string
	forLater bool // it gets no answer here, but from the broker's server; greeter.mu guards it
}

func greet(ports []*listeners.Bound, who func() peer.Identity, called func(string, Caller), logins *greeterLogins, d diagnosis) *greeter {
	g := &greeter{who: who, called: called, logins: logins, diagnosis: d, shapes: sync.OnceValue(wire.NewShapes)}
	for _, b := range ports {
		g.listeners = append(g.listeners, b.Socket)
		g.accepting.Go(func() { g.accept(b) })
	}
	return g
}

// stop leaves the listeners open for the next server, and returns the connections that are kept for it. It closes all others. The
// second call does nothing.
func (g *greeter) stop() listeners.Early {
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		return nil
	}
	g.closed = true
	g.mu.Unlock()
	past := time.Unix(1, 0) // ends Accept and Read
	for _, l := range g.listeners {
		setDeadline(l, past)
	}
	g.accepting.Wait()
	for _, l := range g.listeners {
		setDeadline(l, time.Time{})
	}
	g.mu.Lock()
	for _, c := range g.conns {
		if c.forLater {
			_ = c.SetDeadline(past)
		} else {
			_ = c.Close()
		}
	}
	g.mu.Unlock()
	g.talking.Wait()
	g.logins.limit.Close()
	early := listeners.Early{}
	for _, c := range g.conns { // no goroutine is left that changes them
		_ = c.SetDeadline(time.Time{})
		early[c.listener] = append(early[c.listener], &c.EarlyConn)
	}
	g.conns = nil
	return early
}

func setDeadline(l net.Listener, t time.Time) {
	if tl, ok := l.(interface{ SetDeadline(time.Time) error }); ok {
		_ = tl.SetDeadline(t)
	}
}

func (g *greeter) accept(b *listeners.Bound) {
	for {
		conn, err := b.Socket.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
				return
			}
			time.Sleep(5 * time.Millisecond) // for example out of file descriptors
			continue
		}
		c := &greetedConn{EarlyConn: wire.EarlyConn{Conn: conn}, listener: b.Name, forLater: g.diagnosis.onlyDoctor}
		g.mu.Lock()
		if len(g.conns) == greeterConns { // a node needs its connection for a moment, and idle ones must not keep it out
			_ = g.conns[0].Close()
			g.conns = slices.Delete(g.conns, 0, 1)
		}
		g.conns = append(g.conns, c)
		g.talking.Go(func() { g.serve(c, b) })
		g.mu.Unlock()
	}
}

// serve returns when a connection is closed, or kept for the broker's server.
func (g *greeter) serve(c *greetedConn, b *listeners.Bound) {
	principal, err := g.logins.handshake(c.Conn, b.Name)
	if err == nil && g.diagnosis.onlyDoctor {
		err = g.awaitDoctor(c)
	}
	if errors.Is(err, errForLater) {
		return
	}
	if err == nil {
		g.talk(c, b, principal)
	}
	g.mu.Lock()
	g.conns = slices.DeleteFunc(g.conns, func(other *greetedConn) bool { return other == c })
	g.mu.Unlock()
	_ = c.Close()
}

// talk answers requests until one cannot be answered. principal is that of the client's certificate, or "".
func (g *greeter) talk(c *greetedConn, b *listeners.Bound, principal string) {
	from := &unauthenticatedConn{rules: b.Login, certified: principal}
	from.report = func(mechanism, user string, err error) { g.logins.report(c, b.Name, mechanism, user, err) }
	var pool wire.Pool
	frames := wire.NewFrameReader(io.MultiReader(bytes.NewReader(c.Received), c), &pool, nil)
	for {
		_ = c.SetDeadline(time.Now().Add(greeterTimeout))
		f, err := frames.Read(greeterFrame)
		if err != nil {
			return
		}
		answer := g.answer(f.Bytes, from)
		f.Release()
		if answer == nil {
			return
		}
		if _, err := c.Write(answer); err != nil {
			return
		}
	}
}

// answer returns nil for requests that cannot be answered yet.
func (g *greeter) answer(frame []byte, from *unauthenticatedConn) []byte {
	h, body, err := wire.ReadRequestHeader(frame)
	if err != nil {
		return nil
	}
	software := ""
	if h.Key == wire.ApiVersionsKey && h.Version >= 0 && h.Version <= greeterAPIVersion {
		software = g.softwareOf(h.Version, body)
		from.isDoctor = software == health.DoctorSoftware
	}
	if g.diagnosis.onlyDoctor {
		if h.Key == peer.HelloKey || isSCRAMHandshake(h, body) {
			return nil
		}
	} else {
		defer g.noteCaller(h, body, from) // after a login that this request completes
	}
	var resp kmsg.Response
	switch {
	case h.Key == peer.HelloKey && h.Version == 0 && from.mayAsk():
		var req peer.HelloRequest
		if req.ReadFrom(body) != nil {
			return nil
		}
		if req.From.HasPast {
			g.called(from.principal(), Caller{NodeID: req.From.NodeID, ClusterID: req.From.ClusterID, HasPast: true})
		} else {
			g.called(from.principal(), Caller{NodeID: req.From.NodeID, New: true})
		}
		who := g.who()
		if g.diagnosis.allows(from) {
			who = g.diagnosis.answer(req.From)
		}
		resp = &peer.HelloResponse{Identity: who}
	case h.Key == int16(kmsg.DescribeCluster) && h.Version == 0 && from.isDoctor && from.mayAsk():
		resp = g.describeProblems(body, from)
		if resp == nil {
			return nil
		}
	case h.Key == wire.ApiVersionsKey:
		r := kmsg.NewPtrApiVersionsResponse()
		if h.Version < 0 || h.Version > greeterAPIVersion {
			r.ErrorCode = kerr.UnsupportedVersion.Code // answered in version 0 (KIP-511)
		} else {
			if software == "apache-kafka-java" {
				return nil // Apache Kafka's nodes would conclude that this controller supports nothing
			}
			r.SetVersion(h.Version)
		}
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MaxVersion = wire.ApiVersionsKey, greeterAPIVersion
		r.ApiKeys = append(r.ApiKeys, key)
		if from.isDoctor {
			r.ApiKeys = append(r.ApiKeys, doctorAPIs()...)
		}
		resp = r
	default:
		resp = from.logIn(h, body)
		if resp == nil {
			return nil
		}
	}
	return wire.AppendResponse(nil, h.CorrelationID, resp)
}

// noteCaller reports the requests of Raft, which only a node that has a cluster sends. Both gregor and Apache Kafka give such a
// connection the client id raft-client-N.
func (g *greeter) noteCaller(h wire.RequestHeader, body []byte, from *unauthenticatedConn) {
	number, isRaft := strings.CutPrefix(string(h.ClientID), "raft-client-")
	id, err := strconv.ParseInt(number, 10, 32)
	if !isRaft || err != nil || !from.mayAsk() {
		return
	}
	caller := Caller{NodeID: int32(id)}
	if message := (raft.MessageRequest{Version: h.Version}); h.Key == raft.MessageKey && message.ReadFrom(body) == nil {
		caller.ClusterID, caller.Voter = message.ClusterID, true
	}
	g.called(from.principal(), caller)
}

// softwareOf returns the client's software name in an ApiVersions request, or "".
func (g *greeter) softwareOf(version int16, body []byte) string {
	req := kmsg.ApiVersionsRequest{Version: version}
	body, err := wire.SkipTags(body)
	if err == nil {
		_, err = g.shapes().Check(wire.ApiVersionsKey, version, body)
	}
	if err != nil || req.ReadFrom(body) != nil {
		return ""
	}
	return req.ClientSoftwareName
}
