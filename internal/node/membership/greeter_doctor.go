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

// diagnosis is how a greeter tells the problems of its node. With the zero value it tells none.
type diagnosis struct {
	// mayKnow reports whether a client may learn the problems.
	mayKnow func(principal string) bool
	nodes   func() []health.Node
	answer  func(from peer.Identity) peer.Identity // see Member.Answer
	// onlyDoctor is for the listeners of a broker. Other nodes must not take an answer there for a broker that runs.
	onlyDoctor bool
}

func (m *Member) diagnosis() diagnosis {
	return diagnosis{mayKnow: m.mayKnowProblems, nodes: m.ownAndCallers, answer: m.Answer}
}

// mayKnowProblems decides without the ACLs, which are in the metadata. Only super users are allowed whatever those say.
func (m *Member) mayKnowProblems(principal string) bool {
	v := m.o.Live.Load()
	return !v.HasAuthorizer() || slices.Contains(v.SuperUsers(), principal)
}

func (d diagnosis) allows(from *unauthenticatedConn) bool {
	return d.mayKnow != nil && from.mayAsk() && d.mayKnow(from.principal())
}

// doctorAPIs are what the greeter offers to gregor doctor. To others it offers only ApiVersions, by which they know that it starts.
func doctorAPIs() []kmsg.ApiVersionsResponseApiKey {
	return []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: int16(kmsg.SASLHandshake), MinVersion: 1, MaxVersion: 1},
		{ApiKey: int16(kmsg.SASLAuthenticate), MaxVersion: 2},
		{ApiKey: int16(kmsg.DescribeCluster)},
	}
}

// describeProblems answers a DescribeCluster of version 0. It returns nil if that is invalid.
func (g *greeter) describeProblems(body []byte, from *unauthenticatedConn) kmsg.Response {
	body, err := wire.SkipTags(body)
	if err == nil {
		_, err = g.shapes().Check(int16(kmsg.DescribeCluster), 0, body)
	}
	if err != nil {
		return nil
	}
	resp := kmsg.NewPtrDescribeClusterResponse()
	resp.ErrorCode = kerr.BrokerNotAvailable.Code
	answer := health.Answer{Denied: true}
	if g.diagnosis.allows(from) {
		answer = health.Answer{Nodes: g.diagnosis.nodes()}
	}
	answer.Put(&resp.UnknownTags)
	return resp
}

// isSCRAMHandshake reports whether a client wants to log in as a user of the metadata. A broker that waits does not know those, and must
// not say that the password is wrong.
func isSCRAMHandshake(h wire.RequestHeader, body []byte) bool {
	req := kmsg.SASLHandshakeRequest{Version: h.Version}
	return h.Key == int16(kmsg.SASLHandshake) && req.ReadFrom(body) == nil && strings.HasPrefix(req.Mechanism, "SCRAM-")
}

// errForLater says that a connection is kept for the broker's server.
var errForLater = errors.New("the client waits for the broker")

// maxDoctorFrame is more than the first request of the doctor has.
const maxDoctorFrame = 4 << 10

// awaitDoctor reads the first request of a connection into c.Received, and returns nil if it is the doctor's. Other clients must not
// notice that they have left the backlog of the listener: they get no answer and no end of their connection, which many would take for a
// wrong security.protocol. So only stop sets a deadline here.
func (g *greeter) awaitDoctor(c *greetedConn) error {
	frame, err := c.receiveFrame()
	if err != nil && !errors.Is(err, os.ErrDeadlineExceeded) {
		return err
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	if g.closed || !isFromDoctor(frame) {
		return errForLater
	}
	c.forLater = false
	return nil
}

// receiveFrame adds what it reads to Received. It returns nil for a frame that is larger than maxDoctorFrame.
func (c *greetedConn) receiveFrame() ([]byte, error) {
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

// isFromDoctor reports whether a frame is an ApiVersions of the doctor. From version 3 on, the name of the software is the first field.
func isFromDoctor(frame []byte) bool {
	h, body, err := wire.ReadRequestHeader(frame)
	if err != nil || h.Key != wire.ApiVersionsKey || h.Version < 3 {
		return false
	}
	body, err = wire.SkipTags(body)
	return err == nil && bytes.HasPrefix(body, kbin.AppendCompactString(nil, health.DoctorSoftware))
}
