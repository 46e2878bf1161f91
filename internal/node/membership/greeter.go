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
	greeterConns      = 256              // the limit of concurrent connections from controllers and starting brokers
	greeterFrame      = 64 << 10         // the largest request, enough for a token or ticket that lists many groups
	greeterTimeout    = 10 * time.Second // how long a connection may be idle
	greeterAPIVersion = 4                // the highest version of ApiVersions
)

// greeter serves a node's listeners until the real server runs. On the controller listeners it
// answers Hello and logins, and closes the connection at any other request, so that the client
// reconnects and later reaches the controller's own server. It also tells gregor doctor what the
// node is waiting for.
type greeter struct {
	who       func() peer.Identity
	called    func(principal string, c Caller) // receives what a request reveals about its sender
	shapes    func() *wire.Shapes
	logins    *greeterLogins
	diagnosis diagnosis

	accepting sync.WaitGroup
	talking   sync.WaitGroup
	listeners []wire.DeadlineListener

	mu     sync.Mutex
	conns  []*greetedConn // the oldest first
	closed bool
}

// greetedConn is a connection that the startup server has accepted.
type greetedConn struct {
	wire.EarlyConn
	listener string
	// forLater is true if the connection is held unanswered, to be handed to the broker's server.
	// greeter.mu guards it.
	forLater bool
}

func greet(ports []*listeners.Bound, who func() peer.Identity, called func(string, Caller), logins *greeterLogins, d diagnosis) *greeter {
	g := &greeter{who: who, called: called, logins: logins, diagnosis: d, shapes: sync.OnceValue(wire.NewShapes)}
	for _, b := range ports {
		g.listeners = append(g.listeners, wire.DeadlineListener{Listener: b.Socket})
		g.accepting.Go(func() { g.accept(b) })
	}
	return g
}

// stop stops serving, but leaves the listeners open for the next server. It returns the connections
// that were held for that server, and closes all other connections. A second call does nothing.
func (g *greeter) stop() listeners.Early {
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		return nil
	}
	g.closed = true
	g.mu.Unlock()
	past := time.Unix(1, 0) // A deadline in the past interrupts Accept and Read.
	for _, l := range g.listeners {
		_ = l.SetDeadline(past)
	}
	g.accepting.Wait()
	for _, l := range g.listeners {
		_ = l.SetDeadline(time.Time{})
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
	for _, c := range g.conns { // No lock is needed, because all goroutines have ended.
		_ = c.SetDeadline(time.Time{})
		early[c.listener] = append(early[c.listener], &c.EarlyConn)
	}
	g.conns = nil
	return early
}

func (g *greeter) accept(b *listeners.Bound) {
	for {
		conn, err := b.Socket.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
				return
			}
			time.Sleep(5 * time.Millisecond) // The process may be out of file descriptors.
			continue
		}
		c := &greetedConn{EarlyConn: wire.EarlyConn{Conn: conn}, listener: b.Name, forLater: g.diagnosis.onlyDoctor}
		g.mu.Lock()
		// At the limit, evict the oldest connection. A node needs its connection only for a moment,
		// and idle connections must not lock it out.
		if len(g.conns) == greeterConns {
			_ = g.conns[0].Close()
			g.conns = slices.Delete(g.conns, 0, 1)
		}
		g.conns = append(g.conns, c)
		g.talking.Go(func() { g.serve(c, b) })
		g.mu.Unlock()
	}
}

// serve handles a connection until it is closed, or is held for the broker's server.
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

// talk answers requests until it receives an unsupported request. principal comes from the client's
// certificate, or is "".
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

// answer returns the encoded response to a request, or nil if the connection must be closed.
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
		defer g.noteCaller(h, body, from) // deferred, because this request may complete a login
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

// noteCaller reports the sender of a request if it is a Raft client, because such a node already
// belongs to a cluster. Both gregor and Apache Kafka use the client id raft-client-N for Raft
// connections.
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
