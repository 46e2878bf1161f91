package membership

import (
	"bytes"
	"context"
	"errors"
	"io"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/base/clock"
	"gregor/internal/base/health"
	"gregor/internal/controller/journal/raft"
	"gregor/internal/network/listeners"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	maxStartupConns = 256 // the limit of concurrent connections from controllers and starting brokers
	// maxStartupFrame limits the size of a request. It leaves room for a large OAuth token or
	// Kerberos ticket.
	maxStartupFrame    = 64 << 10
	startupConnTimeout = 10 * time.Second // how long a connection may be idle
	startupAPIVersion  = 4                // the highest version of ApiVersions
)

// startupServer serves a node's listeners until the real server runs. It tells "gregor doctor" what
// the node is waiting for.
//
// On the controller listeners it answers logins and Hello, the request with which gregor nodes
// identify each other. Any other request closes the connection, so that the client reconnects and
// eventually reaches the real server.
type startupServer struct {
	who func() peer.Identity
	// called is a callback that reports which other node has sent a request.
	called    func(principal string, c Caller)
	shapes    func() *wire.Shapes
	logins    *startupLogins
	diagnosis diagnosis

	accepting sync.WaitGroup
	talking   sync.WaitGroup
	listeners []wire.DeadlineListener

	mu     sync.Mutex
	conns  []*startupConn // the oldest first
	closed bool
}

// startupConn is a connection that the startup server has accepted.
type startupConn struct {
	wire.EarlyConn
	listener string
	// forLater is true if the connection is held unanswered, to be handed to the broker's server.
	// startupServer.mu guards it.
	forLater bool
}

func newStartupServer(
	ports []*listeners.Bound, who func() peer.Identity, called func(string, Caller), logins *startupLogins, d diagnosis,
) *startupServer {
	s := &startupServer{who: who, called: called, logins: logins, diagnosis: d, shapes: sync.OnceValue(wire.NewShapes)}
	for _, b := range ports {
		s.listeners = append(s.listeners, wire.DeadlineListener{Listener: b.Socket})
		s.accepting.Go(func() { s.accept(b) })
	}
	return s
}

// stop stops the startup server, but leaves the listeners open for the node's real server. It
// returns the connections that are waiting for the real server, and closes all others. A second
// call does nothing.
func (s *startupServer) stop() listeners.Early {
	s.mu.Lock()
	if s.closed {
		s.mu.Unlock()
		return nil
	}
	s.closed = true
	s.mu.Unlock()
	past := time.Unix(1, 0) // A deadline in the past interrupts Accept and Read.
	for _, l := range s.listeners {
		_ = l.SetDeadline(past)
	}
	s.accepting.Wait()
	for _, l := range s.listeners {
		_ = l.SetDeadline(time.Time{})
	}
	s.mu.Lock()
	for _, c := range s.conns {
		if c.forLater {
			_ = c.SetDeadline(past)
		} else {
			_ = c.Close()
		}
	}
	s.mu.Unlock()
	s.talking.Wait()
	s.logins.limit.Close()
	early := listeners.Early{}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, c := range s.conns {
		_ = c.SetDeadline(time.Time{})
		early[c.listener] = append(early[c.listener], &c.EarlyConn)
	}
	s.conns = nil
	return early
}

// awaitCallers returns when the nodes of an existing cluster have had the time to connect and to
// identify themselves, or when ctx ends. s may be nil.
func (s *startupServer) awaitCallers(ctx context.Context) {
	clock.Sleep(ctx, listenForCallers)
	ctx, cancel := context.WithTimeout(ctx, listenToCallers)
	defer cancel()
	for s != nil && s.hasCallers() {
		if !clock.Sleep(ctx, 10*time.Millisecond) {
			return
		}
	}
}

// hasCallers reports whether a connection is open on which a node may yet identify itself. Clients
// that wait for the broker do not count.
func (s *startupServer) hasCallers() bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return slices.ContainsFunc(s.conns, func(c *startupConn) bool { return !c.forLater })
}

func (s *startupServer) accept(b *listeners.Bound) {
	for {
		conn, err := b.Socket.Accept()
		if err != nil {
			if errors.Is(err, net.ErrClosed) || errors.Is(err, os.ErrDeadlineExceeded) {
				return
			}
			time.Sleep(5 * time.Millisecond) // The process may be out of file descriptors.
			continue
		}
		c := &startupConn{EarlyConn: wire.EarlyConn{Conn: conn}, listener: b.Name, forLater: s.diagnosis.onlyDoctor}
		s.mu.Lock()
		// At the limit, close the oldest connection, so that idle clients cannot lock out other
		// nodes. Those nodes need their connections only for a moment.
		if len(s.conns) == maxStartupConns {
			_ = s.conns[0].Close()
			s.conns = slices.Delete(s.conns, 0, 1)
		}
		s.conns = append(s.conns, c)
		s.talking.Go(func() { s.serve(c, b) })
		s.mu.Unlock()
	}
}

// serve handles one connection while the node is starting. If the client needs the running broker,
// serve leaves the connection open, so that the broker can take it over later.
func (s *startupServer) serve(c *startupConn, b *listeners.Bound) {
	principal, err := s.logins.handshake(c.Conn, b.Name)
	if err == nil && s.diagnosis.onlyDoctor {
		err = s.awaitDoctor(c)
	}
	if errors.Is(err, errForLater) {
		return
	}
	if err == nil {
		s.talk(c, b, principal)
	}
	s.mu.Lock()
	s.conns = slices.DeleteFunc(s.conns, func(other *startupConn) bool { return other == c })
	s.mu.Unlock()
	_ = c.Close()
}

// talk answers the requests on c until the connection fails or sends an unsupported request. The
// principal is that of the client's TLS certificate, or "".
func (s *startupServer) talk(c *startupConn, b *listeners.Bound, principal string) {
	from := &unauthenticatedConn{rules: b.Login, certified: principal}
	from.report = func(mechanism, user string, err error) { s.logins.report(c, b.Name, mechanism, user, err) }
	var pool wire.Pool
	frames := wire.NewFrameReader(io.MultiReader(bytes.NewReader(c.Received), c), &pool, nil)
	for {
		_ = c.SetDeadline(time.Now().Add(startupConnTimeout))
		f, err := frames.Read(maxStartupFrame)
		if err != nil {
			return
		}
		answer := s.answer(f.Bytes, from)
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
func (s *startupServer) answer(frame []byte, from *unauthenticatedConn) []byte {
	h, body, err := wire.ReadRequestHeader(frame)
	if err != nil {
		return nil
	}
	software := ""
	if h.Key == wire.ApiVersionsKey && h.Version >= 0 && h.Version <= startupAPIVersion {
		software = s.softwareOf(h.Version, body)
		from.isDoctor = software == health.DoctorSoftware
	}
	if s.diagnosis.onlyDoctor {
		if h.Key == peer.HelloKey || isSCRAMHandshake(h, body) {
			return nil
		}
	} else {
		// Record the sender after handling the request, which may complete the sender's login.
		defer s.noteCaller(h, body, from)
	}
	var resp kmsg.Response
	switch {
	case h.Key == peer.HelloKey && h.Version == 0 && from.mayAsk():
		var req peer.HelloRequest
		if req.ReadFrom(body) != nil {
			return nil
		}
		if req.From.HasPast {
			s.called(from.principal(), Caller{NodeID: req.From.NodeID, ClusterID: req.From.ClusterID, HasPast: true})
		} else {
			s.called(from.principal(), Caller{NodeID: req.From.NodeID, New: true})
		}
		who := s.who()
		if s.diagnosis.allows(from) {
			who = s.diagnosis.answer(req.From)
		}
		resp = &peer.HelloResponse{Identity: who}
	case h.Key == int16(kmsg.DescribeCluster) && h.Version == 0 && from.isDoctor && from.mayAsk():
		resp = s.describeProblems(body, from)
		if resp == nil {
			return nil
		}
	case h.Key == wire.ApiVersionsKey:
		r := kmsg.NewPtrApiVersionsResponse()
		if h.Version < 0 || h.Version > startupAPIVersion {
			r.ErrorCode = kerr.UnsupportedVersion.Code // The response keeps version 0 (KIP-511).
		} else {
			if software == "apache-kafka-java" {
				// Close the connection instead of answering. The response below lists only a few
				// APIs, so an Apache Kafka node would conclude that this controller supports none
				// of its requests.
				return nil
			}
			r.SetVersion(h.Version)
		}
		key := kmsg.NewApiVersionsResponseApiKey()
		key.ApiKey, key.MaxVersion = wire.ApiVersionsKey, startupAPIVersion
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

// noteCaller passes the sender of a request to s.called if the request came over a Raft connection.
// A node that opens Raft connections already belongs to a cluster. Both gregor and Apache Kafka use
// the client id raft-client-N for these connections.
func (s *startupServer) noteCaller(h wire.RequestHeader, body []byte, from *unauthenticatedConn) {
	number, isRaft := strings.CutPrefix(string(h.ClientID), "raft-client-")
	id, err := strconv.ParseInt(number, 10, 32)
	if !isRaft || err != nil || !from.mayAsk() {
		return
	}
	caller := Caller{NodeID: int32(id)}
	if message := (raft.MessageRequest{Version: h.Version}); h.Key == raft.MessageKey && message.ReadFrom(body) == nil {
		caller.ClusterID, caller.Voter = message.ClusterID, true
	}
	s.called(from.principal(), caller)
}

// softwareOf returns the client's software name in an ApiVersions request, or "".
func (s *startupServer) softwareOf(version int16, body []byte) string {
	req := kmsg.ApiVersionsRequest{Version: version}
	body, err := wire.SkipTags(body)
	if err == nil {
		_, err = s.shapes().Check(wire.ApiVersionsKey, version, body)
	}
	if err != nil || req.ReadFrom(body) != nil {
		return ""
	}
	return req.ClientSoftwareName
}
