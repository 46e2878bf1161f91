package peer_test

import (
	"context"
	"errors"
	"net"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/network/peer"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// pipeToIP is a pipe that seems to lead to 192.0.2.1.
type pipeToIP struct{ net.Conn }

func (pipeToIP) RemoteAddr() net.Addr { return &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)} }

// scriptedPeer returns the options for a peer that sends these responses to its first requests.
func scriptedPeer(t *testing.T, responses ...kmsg.Response) peer.Options {
	near, far := net.Pipe()
	t.Cleanup(func() { _ = far.Close() })
	go func() {
		r := &remote{t, far}
		for _, resp := range responses {
			_, correlation := r.read(resp.RequestKind())
			r.write(correlation, resp)
		}
	}()
	return peer.Options{Addr: "remote:9092", Dial: func(context.Context, string) (net.Conn, error) { return pipeToIP{near}, nil }}
}

func TestConnectionToAnUnconfirmedPeerEndsWhenItsNameHasMoved(t *testing.T) {
	same, other := net.IP{192, 0, 2, 1}, net.IP{192, 0, 2, 2}
	for name, c := range map[string]struct {
		answers [][]net.IP // nil is a failed lookup
		canTell bool
		wantEnd bool
	}{
		"moved":                 {answers: [][]net.IP{{other}}, wantEnd: true},
		"moved, with faults":    {answers: [][]net.IP{{other}, nil}, wantEnd: true},
		"several addresses":     {answers: [][]net.IP{{other, same}}},
		"name servers disagree": {answers: [][]net.IP{{other}, {same}}},
		"DNS is down":           {answers: [][]net.IP{nil}},
		"peer can be asked":     {answers: [][]net.IP{{other}}, canTell: true},
	} {
		synctest.Test(t, func(t *testing.T) {
			offered := versions()
			offered.UnknownTags.Set(peer.GregorTag, nil)
			if c.canTell {
				offered.UnknownTags.Set(peer.ChecksIdentityTag, nil)
			}
			o := scriptedPeer(t, offered)
			lookups := 0
			o.LookupIP = func(context.Context, string, string) ([]net.IP, error) {
				lookups++
				if found := c.answers[lookups%len(c.answers)]; found != nil {
					return found, nil
				}
				return nil, errors.New("no answer")
			}
			conn := kit.MustGet(peer.Dial(t.Context(), o))
			defer conn.Close()
			time.Sleep(time.Minute)
			if (conn.Err() != nil) != c.wantEnd {
				t.Errorf("%s: the connection has the error %v", name, conn.Err())
			}
		})
	}
}

func TestKafkaPeerIsAskedInEveryWayThatItOffers(t *testing.T) {
	offered := &kmsg.ApiVersionsResponse{Version: 3, ApiKeys: []kmsg.ApiVersionsResponseApiKey{
		{ApiKey: int16(kmsg.ApiVersions), MaxVersion: 5}, {ApiKey: int16(kmsg.FetchSnapshot)}, {ApiKey: int16(kmsg.Fetch), MaxVersion: 12},
	}}
	noObjection := &kmsg.ApiVersionsResponse{Version: 5}
	for name, responses := range map[string][]kmsg.Response{
		"right":           {offered, noObjection, &kmsg.FetchResponse{Version: 12, ErrorCode: kerr.InvalidRequest.Code}},
		"denied":          {offered, noObjection, &kmsg.FetchResponse{Version: 12, ErrorCode: kerr.ClusterAuthorizationFailed.Code}},
		"another cluster": {offered, noObjection, &kmsg.FetchResponse{Version: 12, ErrorCode: kerr.InconsistentClusterID.Code}},
		"another node":    {offered, &kmsg.ApiVersionsResponse{Version: 5, ErrorCode: kerr.RebootstrapRequired.Code}},
	} {
		synctest.Test(t, func(t *testing.T) {
			conn, err := peer.DialNode(t.Context(), "ours", 1, scriptedPeer(t, responses...))
			if err == nil {
				conn.Close()
			}
			var want error
			if strings.HasPrefix(name, "another") {
				want = peer.ErrWrongNode
			}
			if !errors.Is(err, want) {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}
