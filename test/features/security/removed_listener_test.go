package security

import (
	"context"
	"net"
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

	request := new(kmsg.RequestFormatter).AppendRequest(nil, &kmsg.MetadataRequest{Version: 8}, 1)
	ctx, cancel := context.WithCancel(t.Context())
	var client sync.WaitGroup
	defer client.Wait()
	defer cancel()
	client.Go(func() {
		for ctx.Err() == nil {
			time.Sleep(time.Millisecond)
			conn, err := net.Dial("tcp", b.addr["OLD"])
			if err != nil {
				continue
			}
			// Errors are expected here, because the node closes the connection.
			_ = conn.SetDeadline(time.Now().Add(5 * time.Second))
			_, _ = conn.Write(request)
			if n, _ := conn.Read(make([]byte, 1)); n > 0 {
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
