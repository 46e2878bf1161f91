package interbroker

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/network/peer"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Dialer opens connections to the inter-broker listeners of other brokers.
type Dialer struct {
	ClusterID string
	NodeID    int32  // the id of the local broker
	Listener  string // inter.broker.listener.name
	Image     func() *metadata.Image
	Dial      peer.Dialer // connects with the TLS and SASL settings of Listener
}

// Addr returns the address where a broker listens for other brokers.
func (d Dialer) Addr(id int32) (string, error) {
	b := d.Image().Broker(id)
	if b == nil {
		return "", fmt.Errorf("broker %d is not registered", id)
	}
	e, ok := b.Endpoint(d.Listener)
	if !ok {
		return "", fmt.Errorf("broker %d has no listener %s; inter.broker.listener.name must be the same for all brokers", id, d.Listener)
	}
	return e.Addr(), nil
}

// Connect opens a connection to a broker. The purpose string becomes part of the client id. The
// timeout applies to each request; 0 selects the default of [peer.Options].
func (d Dialer) Connect(ctx context.Context, id int32, purpose string, timeout time.Duration, logger *slog.Logger) (*peer.Conn, error) {
	addr, err := d.Addr(id)
	if err != nil {
		return nil, err
	}
	conn, err := peer.Dial(ctx, peer.Options{
		Addr:     addr,
		Dial:     d.Dial,
		ClientID: fmt.Sprintf("broker-%d-%s", d.NodeID, purpose),
		Timeout:  timeout,
		Logger:   logger,
	})
	if err != nil {
		return nil, err
	}
	if err := d.confirm(ctx, conn, id); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// confirm checks that conn leads to the broker with this id (KIP-1242), if the peer can tell. A
// stale DNS record may lead to another broker, and that connection would never break by itself.
func (d Dialer) confirm(ctx context.Context, conn *peer.Conn, id int32) error {
	req := &kmsg.ApiVersionsRequest{ClientSoftwareName: peer.SoftwareName, ClientSoftwareVersion: peer.SoftwareVersion}
	req.ClusterID = &d.ClusterID
	req.NodeID = id
	if version, _ := conn.Version(req); version < 5 {
		return nil
	}
	resp, err := conn.Do(ctx, req)
	if err == nil && resp.(*kmsg.ApiVersionsResponse).ErrorCode == kerr.RebootstrapRequired.Code {
		return fmt.Errorf("another node answers at %s, the address of broker %d; if this lasts, check DNS and advertised.listeners",
			conn.Addr(), id)
	}
	return err
}

// Links returns a new set of on-demand connections to all brokers. purpose becomes part of the
// client id.
func (d Dialer) Links(purpose string, logger *slog.Logger) *Links {
	return newLinks(func(ctx context.Context, id int32) (*peer.Conn, error) { return d.Connect(ctx, id, purpose, 0, logger) })
}
