package membership

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"gregor/internal/base/health"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/wire"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// diagnosis contains the callbacks with which a node that is still starting reports its problems to
// `gregor doctor`. The zero value reports no problems.
type diagnosis struct {
	// mayKnow reports whether a principal is authorized to see the node's problems.
	mayKnow func(principal string) bool
	nodes   func() []health.Node
	// answer returns this node's reply to Hello, the request with which gregor nodes identify each
	// other.
	answer func(from peer.Identity) peer.Identity
	// onlyDoctor makes a starting node answer only `gregor doctor`. It is set for broker listeners,
	// where any response would make other nodes think that the broker is already running.
	onlyDoctor bool
}

func (m *Member) diagnosis() diagnosis {
	return diagnosis{mayKnow: m.mayKnowProblems, nodes: m.ownAndCallers, answer: m.Answer}
}

// mayKnowProblems reports whether a principal may read the health problems of a starting node. The
// ACLs are not loaded yet. So if an authorizer is configured, it allows only super users, whose
// access does not depend on ACLs.
func (m *Member) mayKnowProblems(principal string) bool {
	v := m.o.Live.Load()
	return !v.HasAuthorizer() || slices.Contains(v.SuperUsers(), principal)
}

func (d diagnosis) allows(from *unauthenticatedConn) bool {
	return d.mayKnow != nil && from.mayAsk() && d.mayKnow(from.principal())
}

// doctorAPIs returns the APIs that the startup server advertises to gregor doctor. Other clients
// see only ApiVersions, from which they can tell that the node is starting.
func doctorAPIs() []kmsg.ApiVersionsResponseApiKey {
	return []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: int16(kmsg.SASLHandshake), MinVersion: 1, MaxVersion: 1},
		{ApiKey: int16(kmsg.SASLAuthenticate), MaxVersion: 2},
		{ApiKey: int16(kmsg.DescribeCluster)},
	}
}

// describeProblems answers a DescribeCluster request of version 0 with the node's problems. It
// returns nil if the request is invalid.
func (s *startupServer) describeProblems(body []byte, from *unauthenticatedConn) kmsg.Response {
	body, err := wire.SkipTags(body)
	if err == nil {
		_, err = s.shapes().Check(int16(kmsg.DescribeCluster), 0, body)
	}
	if err != nil {
		return nil
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ErrorCode = kerr.BrokerNotAvailable.Code
	answer := health.Answer{Denied: true}
	if s.diagnosis.allows(from) {
		answer = health.Answer{Nodes: s.diagnosis.nodes()}
	}
	answer.Put(&resp.UnknownTags)
	return resp
}

// isSCRAMHandshake reports whether a request begins a SCRAM login. SCRAM users are stored in the
// metadata, so a starting broker cannot check them, and must not claim that the password is wrong.
func isSCRAMHandshake(h wire.RequestHeader, body []byte) bool {
	req := kmsg.SASLHandshakeRequest{Version: h.Version}
	return h.Key == int16(kmsg.SASLHandshake) && req.ReadFrom(body) == nil && strings.HasPrefix(req.Mechanism, "SCRAM-")
}

// errForLater means that a connection must stay open and unanswered. The broker takes the
// connection over once it has started.
var errForLater = errors.New("the client waits for the broker")

// maxDoctorFrame is an upper bound for the size of gregor doctor's first request.
const maxDoctorFrame = 4 << 10

// awaitDoctor reads the first request of a connection into c.Received, and returns nil if it comes
// from gregor doctor.
//
// Other clients must wait until the broker has started, as if they were in the listener's backlog.
// Their connections are not closed, because many clients would then blame security.protocol. So the
// read has no deadline, and is interrupted only when the startup server stops.
func (s *startupServer) awaitDoctor(c *startupConn) error {
	frame, err := c.receiveFrame()
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.closed || !isFromDoctor(frame) {
		return errForLater
	}
	c.forLater = false
	return nil
}

// receiveFrame reads one frame, and saves all bytes that it has read in c.Received. It returns nil
// for a frame that is larger than maxDoctorFrame.
func (c *startupConn) receiveFrame() ([]byte, error) {
	var received bytes.Buffer
	defer func() { c.Received = received.Bytes() }()
	if _, err := io.CopyN(&received, c, 4); err != nil {
		return nil, err
	}
	size := binary.BigEndian.Uint32(received.Bytes())
	if size > maxDoctorFrame {
		return nil, nil
	}
	if _, err := io.CopyN(&received, c, int64(size)); err != nil {
		return nil, err
	}
	return received.Bytes()[4:], nil
}

// isFromDoctor reports whether a frame is an ApiVersions request from gregor doctor. From version 3
// on, the first field is the name of the client's software.
func isFromDoctor(frame []byte) bool {
	h, body, err := wire.ReadRequestHeader(frame)
	if err != nil || h.Key != wire.ApiVersionsKey || h.Version < 3 {
		return false
	}
	body, err = wire.SkipTags(body)
	return err == nil && bytes.HasPrefix(body, kbin.AppendCompactString(nil, health.DoctorSoftware))
}
