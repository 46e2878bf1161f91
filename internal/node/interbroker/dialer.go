package interbroker

import (
	"context"
	"fmt"
	"log/slog"
	"time"

	"gregor/internal/metadata"
	"gregor/internal/network/peer"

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

// Connect opens a connection to a broker, on which responses come in order. The purpose string
// becomes part of the client id. The timeout applies to each request; 0 selects the default of
// [peer.Options].
func (d Dialer) Connect(ctx context.Context, id int32, purpose string, timeout time.Duration, logger *slog.Logger) (*peer.Conn, error) {
	return d.connect(ctx, id, purpose, peer.Options{Timeout: timeout, Logger: logger})
}

// Links returns a new set of on-demand connections to all brokers. purpose becomes part of the
// client id.
func (d Dialer) Links(purpose string, logger *slog.Logger) *peer.Links {
	return peer.NewLinks(func(ctx context.Context, id int32) (*peer.Conn, error) {
		return d.connect(ctx, id, purpose, peer.Options{AnyOrder: true, Logger: logger})
	})
}

func (d Dialer) connect(ctx context.Context, id int32, purpose string, o peer.Options) (*peer.Conn, error) {
	addr, err := d.Addr(id)
	if err != nil {
		return nil, err
	}
	o.Addr = addr
	o.Dial = d.Dial
	o.ClientID = fmt.Sprintf("%s%d-%s", peer.BrokerClientPrefix, d.NodeID, purpose)
	return peer.DialNode(ctx, d.ClusterID, id, o)
}

// askOver sends a request whose answer has type R.
func askOver[R kmsg.Response](l *peer.Links, broker int32, req kmsg.Request, done func(R, error)) {
	l.Send(broker, req, func(resp kmsg.Response, err error) {
		r, ok := resp.(R)
		if err == nil && !ok {
			err = fmt.Errorf("broker %d answered %T", broker, resp)
		}
		done(r, err)
	})
}
