package security

import (
	"context"
	"net"
	"strings"
	"sync"
	"testing"
	"time"

	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// The properties file still has the listener, so each start opens its port for a moment.
func TestRemovedListenerAdmitsNobodyDuringAStart(t *testing.T) {
	t.Parallel()
	b := setup{listeners: []listener{{"OLD", "SASL_PLAINTEXT", nil}}}.
		with("sasl.enabled.mechanisms=SCRAM-SHA-256", "advertised.listeners=").start(t)
	kit.Must(t, b.alter("listeners=ADMIN://"+b.addr["ADMIN"]+",CONTROLLER://"+b.addr["CONTROLLER"]))
	b.restartWithAnonymousClient("OLD")
}

func TestListenerThatWasAddedAgainWithTLSHasItAfterAStart(t *testing.T) {
	t.Parallel()
	authority := issue(t, nil, "company")
	b := setup{listeners: []listener{{"OLD", "SASL_PLAINTEXT", mutualTLS(t, issue(t, authority, "kafka"), authority)}}}.
		with("sasl.enabled.mechanisms=SCRAM-SHA-256", "advertised.listeners=").start(t)
	others := "listeners=ADMIN://" + b.addr["ADMIN"] + ",CONTROLLER://" + b.addr["CONTROLLER"]
	kit.Must(t, b.alter(others))
	b.restart()
	kit.Must(t, b.alter(others+",OLD://"+b.addr["OLD"], "listener.security.protocol.map=ADMIN:PLAINTEXT,CONTROLLER:PLAINTEXT,OLD:SSL"))
	b.restartWithAnonymousClient("OLD")
	kit.Until(t, "the port is opened again", func() bool { return strings.Contains(b.log(), "opened=[OLD") })
	getsIn(t, "a client with a certificate", b.enter("OLD", issue(t, authority, "app").client(), nil))
}

// restartWithAnonymousClient fails the test if a client without TLS and SASL gets an answer.
func (b *broker) restartWithAnonymousClient(listener string) {
	t := b.t
	request := new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.MetadataRequest{Version: 8}, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer cancel()
	client.Go(func() {
		for ctx.Err() == nil {
			time.Sleep(time.Millisecond)
			conn, err := net.Dial("tcp", b.addr[listener])
			if err != nil {
				continue
			}
			// Errors are expected here, because the node closes the connection.
			_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
			_, _ = conn.Write(request)
			first := make([]byte, 1) // An answer begins with a zero, unlike an alert of TLS.
			if n, _ := conn.Read(first); n > 0 && first[0] == 0 {
				t.Error("a client without a login has got the metadata")
				cancel()
			}
			_ = conn.Close()
		}
	})
	for range 3 {
		b.restart()
	}
}
