package security

import (
	"crypto/tls"
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

const loginBudget = 16 << 20

// stall opens many connections, and sends the same incomplete message on each. It waits until the
// node has closed the connections that exceed its memory limit for unauthenticated clients.
func stall(t *testing.T, b *broker, listener string, unfinished []byte) {
	t.Helper()
	fit := loginBudget / len(unfinished)
	const excess = 10
	closed := make(chan struct{}, fit+excess)
	for range fit + excess {
		c := b.connect(listener, nil)
		go func() {
			_, _ = c.Net.Write(unfinished) // the node may close the connection first
			_, _ = c.Net.Read(make([]byte, 1))
			closed <- struct{}{}
		}()
	}
	for range excess {
		kit.Receive(t, "the end of a connection", closed)
	}
	kit.AwaitText(t, b.log, "the clients that have not logged in have sent too much together")
}

func TestClientsShareOneBudgetBeforeTheirLogin(t *testing.T) {
	t.Parallel()
	b := withUsers("ann").with("queued.max.request.bytes=1000000", "socket.request.max.bytes=1000000").start(t)
	known, padded := b.connect("CLIENTS", nil), &kmsg.ApiVersionsRequest{ClientSoftwareName: "a", ClientSoftwareVersion: "1"}
	padded.UnknownTags.Set(99, make([]byte, 400_000))
	known.Ask(3, padded)
	// This client sends more bytes before its login than any of the stalled clients below. If those
	// bytes still counted after the login, the broker would close this connection first.
	known.Ask(3, padded)
	getsIn(t, "a user with a large login", logIn(known, password("ann", "p")))
	kit.Do[kmsg.Response](known, &kmsg.MetadataRequest{Version: 8})
	stall(t, b, "CLIENTS", append(binary.BigEndian.AppendUint32(nil, 524288), make([]byte, 524000)...))
	getsIn(t, "a user, while the budget is used up", b.enter("CLIENTS", nil, password("ann", "p")))

	// An authenticated client is exempt from the memory limit for unauthenticated clients. It can
	// also use all of queued.max.request.bytes, because the stalled clients do not count toward
	// that.
	large := &kmsg.MetadataRequest{Version: 8}
	for i := range 30 {
		large.Topics = append(large.Topics, kmsg.MetadataRequestTopic{Topic: new(fmt.Sprint(i, strings.Repeat("x", 30_000)))})
	}
	for range loginBudget/900_000 + 1 {
		kit.Do[*kmsg.MetadataResponse](known, large)
	}
}

// An empty tagged field takes two bytes on the wire, but far more memory when it is decoded. The
// memory limit for unauthenticated clients must count the decoded size.
func TestDecodedRequestsCountForTheBudget(t *testing.T) {
	t.Parallel()
	b := withUsers().start(t)
	c := b.connect("CLIENTS", nil)
	const tags = 262_000
	frame := c.Encode(&kmsg.ApiVersionsRequest{Version: 3, ClientSoftwareName: "a", ClientSoftwareVersion: "1"})
	frame = append(binary.AppendUvarint(frame[:len(frame)-1], tags), make([]byte, 2*tags)...)
	binary.BigEndian.PutUint32(frame, uint32(len(frame)-4))
	c.Write(frame)
	if _, err := c.ReadFrame(); err == nil {
		t.Fatal("the request is answered")
	}
	kit.AwaitText(t, b.log, "have sent too much together")
}

func TestHandshakesOfTLSCountForTheBudget(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	b := setup{listeners: []listener{{"CLIENTS", "SSL", mutualTLS(t, issue(t, authority, "kafka"), authority)}}}.start(t)
	hello := append([]byte{1, 0, 0xff, 0xff}, make([]byte, 64_000-4)...) // most of a ClientHello of 65,535 bytes
	var records []byte
	for ; len(hello) > 0; hello = hello[16_000:] {
		records = binary.BigEndian.AppendUint16(append(records, 22), tls.VersionTLS12)
		records = binary.BigEndian.AppendUint16(records, 16_000)
		records = append(records, hello[:16_000]...)
	}
	stall(t, b, "CLIENTS", records)
	getsIn(t, "a client, while the budget is used up", b.enter("CLIENTS", issue(t, authority, "app").client(), nil))
}

func TestNothingIsAnsweredBeforeALogin(t *testing.T) {
	t.Parallel()
	b := withUsers().start(t)
	for _, listener := range []string{"CLIENTS", "CONTROLLER"} {
		for key := range kmsg.Key(kmsg.MaxKey + 1) {
			req := key.Request()
			if req == nil || key == kmsg.SASLHandshake || key == kmsg.ApiVersions {
				continue
			}
			req.SetVersion(req.MaxVersion())
			c := b.connect(listener, nil)
			if resp, err := ask[kmsg.Response](c, req); err == nil {
				t.Errorf("%s answers %s: %+v", listener, key.Name(), resp)
			}
			c.Net.Close()
		}
	}
}

func TestIterationsDoNotShowWhichUsersExist(t *testing.T) {
	t.Parallel()
	b := setup{
		listeners: []listener{{"CLIENTS", "SASL_PLAINTEXT", []string{"sasl.enabled.mechanisms=SCRAM-SHA-256,SCRAM-SHA-512"}}},
		format: []string{
			"--add-scram", "SCRAM-SHA-256=[name=admin,iterations=4096,password=p]",
			"--add-scram", "SCRAM-SHA-256=[name=alice,iterations=8192,password=p]",
			"--add-scram", "SCRAM-SHA-512=[name=admin,password=p]", "--add-scram", "SCRAM-SHA-512=[name=alice,iterations=8192,password=p]",
		},
	}.start(t)
	iterations := func(mechanism, user string) string {
		c := b.connect("CLIENTS", nil)
		defer c.Net.Close()
		c.Ask(1, &kmsg.SASLHandshakeRequest{Mechanism: mechanism})
		first := &kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("n,,n=" + user + ",r=abc")}
		_, n, _ := strings.Cut(string(kit.Do[*kmsg.SASLAuthenticateResponse](c, first).SASLAuthBytes), ",i=")
		return n
	}
	seen := map[string]bool{}
	for i := range 64 {
		seen[iterations("SCRAM-SHA-256", fmt.Sprint("stranger", i))] = true
	}
	if len(seen) != 2 || !seen["4096"] || !seen["8192"] {
		t.Errorf("unknown names have the iterations %v, want those of both users", seen)
	}
	if got := iterations("SCRAM-SHA-512", "admin"); got != "8192" {
		t.Errorf("a user that was formatted without iterations has %s, and the other one 8192", got)
	}
}
