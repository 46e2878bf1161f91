package source

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/base/clock"
	"gregor/internal/base/words"
	"gregor/internal/mirror"
	"gregor/internal/network/peer"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// silenceLimit is how long each step of opening a connection may take.
	silenceLimit = 5 * time.Second
	// maxResponseBytes leaves room for a batch that is larger than the usual read.
	maxResponseBytes = 256 << 20
	// maxTextBytes limits a text of the source in a message.
	maxTextBytes = 300
)

// Options are the arguments of New.
type Options struct {
	// Bootstrap has the addresses to try first, separated by commas.
	Bootstrap string
	// ClusterID is the id that the source must have. If it is "", any cluster is accepted.
	ClusterID string
	// ClientID applies unless the properties have a client.id.
	ClientID string
	// Properties returns the settings of the client. It is called again after a connection has
	// failed, because the secret behind a reference may have changed.
	Properties func() (map[string]string, error)
	Dial       peer.Dialer // nil means TCP
	Logger     *slog.Logger
}

// Cluster is the source of one mirror. It is safe for concurrent use.
type Cluster struct {
	o         Options
	links     *peer.Links
	informant informant

	mu    sync.Mutex
	login *credentials // login is nil until the first connection, and after a failed one.
	addrs map[int32]string
	// usual is the address that has last answered for any broker. It is tried first, so that a new
	// connection does not wait for the same dead bootstrap addresses again.
	usual string
}

// credentials are what the client's properties come to.
type credentials struct {
	dial     peer.Dialer
	clientID string
	useSASL  bool
}

// New returns a Cluster that connects when it is first used. The caller must call Close.
func New(o Options) *Cluster {
	c := &Cluster{o: o, addrs: map[int32]string{}, informant: informant{id: mirror.AnyBroker}}
	c.links = peer.NewLinks(func(ctx context.Context, broker int32) (*peer.Conn, error) {
		conn, _, err := c.connect(ctx, broker)
		return conn, err
	})
	return c
}

// Close closes the connections, except those of open streams.
func (c *Cluster) Close() { c.links.Close() }

// To returns the connection to a broker, or to any broker if the id is negative.
func (c *Cluster) To(broker int32) kmsg.Requestor {
	if broker < 0 {
		return request.Func(c.askInformant)
	}
	return c.links.To(broker)
}

// connect opens a connection, and measures its round trip.
func (c *Cluster) connect(ctx context.Context, broker int32) (*peer.Conn, time.Duration, error) {
	l, err := c.currentLogin()
	if err != nil {
		return nil, 0, err
	}
	var first error
	for _, addr := range c.addresses(broker) {
		conn, roundTrip, err := c.connectTo(ctx, l, addr)
		c.mu.Lock()
		switch {
		case err != nil:
			c.login = nil
		case broker < 0:
			c.usual = addr
		}
		c.mu.Unlock()
		if err == nil {
			return conn, roundTrip, nil
		}
		// A refusal says more than an address at which nobody answers.
		if first == nil || request.IsTransient(first) && !request.IsTransient(err) {
			first = err
		}
	}
	if first == nil {
		first = request.Transient(fmt.Errorf("the source has no running broker %d", broker))
	}
	return nil, 0, first
}

func (c *Cluster) currentLogin() (*credentials, error) {
	c.mu.Lock()
	l := c.login
	c.mu.Unlock()
	if l != nil {
		return l, nil
	}
	props, err := c.o.Properties()
	if err != nil {
		return nil, err
	}
	l = &credentials{clientID: c.o.ClientID}
	if id := props["client.id"]; id != "" {
		l.clientID = id
	}
	_, l.useSASL, _ = clientconfig.Protocol(props) // Dialer reports the error.
	l.dial, err = Dialer(props, c.o.Dial, c.o.Logger)
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.login = l
	return l, nil
}

// addresses returns the addresses to try for a broker, in order.
func (c *Cluster) addresses(broker int32) (all []string) {
	c.mu.Lock()
	defer c.mu.Unlock()
	candidates := []string{c.addrs[broker]}
	if broker < 0 {
		candidates = slices.Concat([]string{c.usual}, strings.Split(c.o.Bootstrap, ","), slices.Sorted(maps.Values(c.addrs)))
	}
	for _, addr := range candidates {
		if addr != "" && !slices.Contains(all, addr) {
			all = append(all, addr)
		}
	}
	return all
}

func (c *Cluster) connectTo(ctx context.Context, l *credentials, addr string) (*peer.Conn, time.Duration, error) {
	ctx, cancel := clock.WithSilenceLimit(ctx, silenceLimit)
	defer cancel()
	conn, err := peer.Dial(ctx, peer.Options{
		Addr: addr, ClientID: l.clientID, Dial: l.dial, MaxResponseBytes: maxResponseBytes, Logger: c.o.Logger,
	})
	if err != nil {
		return nil, 0, unreachable(err)
	}
	began := time.Now()
	resp, err := conn.Do(ctx, request.NewMetadata())
	switch {
	case err == nil:
		err = c.learn(resp.(*kmsg.MetadataResponse))
	case errors.Is(err, peer.ErrPeerClosed) && !l.useSASL:
		// Before a login, a broker answers ApiVersions, and closes the connection at other
		// requests.
		err = unreachable(fmt.Errorf("%s closes the connection; if this port needs a login, set security.protocol to SASL_SSL or "+
			"SASL_PLAINTEXT: %w", addr, err))
	default:
		err = unreachable(fmt.Errorf("%s does not answer: %w", addr, err))
	}
	if err != nil {
		conn.Close()
		return nil, 0, err
	}
	return conn, time.Since(began), nil
}

// unreachable returns the error for a connection that has failed. It is transient if the network
// is the cause, and not a login or a certificate.
func unreachable(err error) error {
	err = fmt.Errorf("the source cannot be reached: %w", err)
	_, isOfNetwork := errors.AsType[net.Error](err)
	if isOfNetwork || errors.Is(err, peer.ErrPeerClosed) || errors.Is(err, peer.ErrTimeout) || errors.Is(err, peer.ErrUnsupported) {
		return request.Transient(err)
	}
	return err
}

// learn checks the cluster id in a response, and remembers the addresses of the brokers.
func (c *Cluster) learn(resp *kmsg.MetadataResponse) error {
	if id := clusterIDOf(resp); c.o.ClusterID != "" && id != c.o.ClusterID {
		return fmt.Errorf("the source's address leads to cluster %q, but the mirror follows cluster %s. The copies are kept as they are. "+
			"Correct the address with gregor mirror update, or open the topics with gregor mirror failover",
			words.Printable(id, maxTextBytes), c.o.ClusterID)
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(resp.Brokers) > 0 {
		clear(c.addrs)
	}
	for _, b := range resp.Brokers {
		c.addrs[b.NodeID] = net.JoinHostPort(b.Host, strconv.Itoa(int(b.Port)))
	}
	return nil
}

func clusterIDOf(resp *kmsg.MetadataResponse) string {
	if resp.ClusterID == nil {
		return ""
	}
	return *resp.ClusterID
}

// IsUnsupported reports whether err says that the source does not know a request.
func IsUnsupported(err error) bool { return errors.Is(err, peer.ErrUnsupported) }

// Refusal converts an error code of the source. needs names the permission that the request
// requires, such as "Read on topic orders".
func Refusal(code int16, message *string, needs string) error {
	switch err := kerr.ErrorForCode(code); {
	case err == nil:
		return nil
	case request.IsDenial(err):
		return request.ErrorOf(code, new("the source refuses the mirror's user; grant it "+needs))
	}
	if message != nil {
		message = new(words.Printable(*message, maxTextBytes))
	}
	return fmt.Errorf("the source answers: %w", request.Answer(code, message))
}
