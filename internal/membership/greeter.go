package membership

import (
	"errors"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/health"
	"gregor/internal/journal/raft"
	"gregor/internal/listeners"
	"gregor/internal/peer"
	"gregor/internal/wire"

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
	called    func(Caller) // gets what each request shows about its sender
	shapes    func() *wire.Shapes
	logins    *greeterLogins
	diagnosis diagnosis

	accepting sync.WaitGroup
	talking   sync.WaitGroup
	listeners []net.Listener

	mu     sync.Mutex
	conns  []net.Conn // the oldest first
	closed bool
}

func greet(ports []*listeners.Bound, who func() peer.Identity, called func(Caller), logins *greeterLogins, d diagnosis) *greeter {
	g := &greeter{who: who, called: called, logins: logins, diagnosis: d, shapes: sync.OnceValue(wire.NewShapes)}
	for _, b := range ports {
		g.listeners = append(g.listeners, b.Socket)
		g.accepting.Go(func() { g.accept(b) })
	}
	return g
}

// stop closes all connections and leaves the listeners open for the next server. The second call does nothing.
func (g *greeter) stop() {
	g.mu.Lock()
	if g.closed {
		g.mu.Unlock()
		return
	}
	g.closed = true
	g.mu.Unlock()
	for _, l := range g.listeners {
		setDeadline(l, time.Unix(1, 0)) // ends Accept
	}
	g.accepting.Wait()
	for _, l := range g.listeners {
		setDeadline(l, time.Time{})
	}
	g.mu.Lock()
	for _, c := range g.conns {
		_ = c.Close()
	}
	g.mu.Unlock()
	g.talking.Wait()
	g.logins.limit.Close()
}

func setDeadline(l net.Listener, t time.Time) {
	if tl, ok := l.(interface{ SetDeadline(time.Time) error }); ok {
		_ = tl.SetDeadline(t)
	}
}

func (g *greeter) accept(b *listeners.Bound) {
	for {
		c, err := b.Socket.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
				return
			}
			time.Sleep(5 * time.Millisecond) // for example out of file descriptors
			continue
		}
		g.mu.Lock()
		if g.closed {
			g.mu.Unlock()
			_ = c.Close()
			continue
		}
		if len(g.conns) == greeterConns { // a node needs its connection for a moment, and idle ones must not keep it out
			_ = g.conns[0].Close()
			g.conns = slices.Delete(g.conns, 0, 1)
		}
		g.conns = append(g.conns, c)
		g.talking.Go(func() { g.talk(c, b) })
		g.mu.Unlock()
	}
}

func (g *greeter) talk(c net.Conn, b *listeners.Bound) {
	defer func() {
		g.mu.Lock()
		g.conns = slices.DeleteFunc(g.conns, func(other net.Conn) bool { return other == c })
		g.mu.Unlock()
		_ = c.Close()
	}()
	from := &unauthenticatedConn{rules: b.Login, certified: g.logins.handshake(c, b.Name)}
	from.report = func(mechanism, user string, err error) { g.logins.report(c, b.Name, mechanism, user, err) }
	var pool wire.Pool
	frames := wire.NewFrameReader(c, &pool, nil)
	for {
		_ = c.SetDeadline(time.Now().Add(greeterTimeout))
		f, err := frames.Read(greeterFrame)
		if err != nil {
			return
		}
		answer := g.answer(f.Bytes, from)
		f.Release()
		if answer == nil {
			if g.diagnosis.onlyDoctor && !from.isDoctor {
				keepWaiting(c)
			}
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
		// A client that is newer than the greeter tells its name only in its second ApiVersions.
		asksAgain := h.Key == wire.ApiVersionsKey && h.Version > greeterAPIVersion
		if !from.isDoctor && !asksAgain || h.Key == peer.HelloKey || isSCRAMHandshake(h, body) {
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
			g.called(Caller{NodeID: req.From.NodeID, ClusterID: req.From.ClusterID, HasPast: true})
		} else {
			g.called(Caller{NodeID: req.From.NodeID, New: true})
		}
		who := g.who()
		if g.diagnosis.allows(from) {
			who = g.diagnosis.answer(req.From)
		}
		resp = &peer.HelloResponse{Identity: who}
	case h.Key == int16(kmsg.DescribeCluster) && h.Version == 0 && from.isDoctor && from.mayAsk():
		if resp = g.describeProblems(body, from); resp == nil {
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
		if resp = from.logIn(h, body); resp == nil {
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
	g.called(caller)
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
