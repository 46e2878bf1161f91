package client

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"time"

	"gregor/internal/auth/clientconfig"
	"gregor/internal/cli/tool"
	"gregor/internal/config"

	"github.com/twmb/franz-go/pkg/kgo"
)

// Dial creates the client of an administrative tool, and a context that expires after
// default.api.timeout.ms. The returned function waits until the tool's changes have reached the
// brokers, closes the client and cancels the context.
func (c *Connection) Dial(ctx context.Context, io tool.IO) (context.Context, *kgo.Client, func(), error) {
	props, err := c.Properties()
	if err != nil {
		return nil, nil, nil, err
	}
	timeout, err := apiTimeout(props)
	if err != nil {
		return nil, nil, nil, err
	}
	bootstrap := c.Bootstrap.Value()
	if c.Find != nil {
		if bootstrap, err = c.Find(ctx, io, props); err != nil {
			return nil, nil, nil, err
		}
	}
	changed, warned := new(changeTracker), &warnings{to: io.Err}
	io.Err = warned
	client, err := New(io, bootstrap, props, kgo.WithHooks(changed))
	if err != nil {
		return nil, nil, nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	stop := EndWith(ctx, client)
	return ctx, client, func() {
		defer stop()
		warned.ended.Store(true)
		changed.await(ctx, client)
		cancel()
		client.Close()
	}, nil
}

// maxResponseBytes limits the size of a response. It is large enough for the metadata of a million
// partitions. It is small enough to detect a TLS or HTTP port, whose first bytes decode to a larger
// size.
const maxResponseBytes = 256 << 20

// defaultRetryTimeout is how long the client library repeats a request.
const defaultRetryTimeout = 30 * time.Second

// DialForLong is like Dial, but limits the time of each request instead of the whole run. It is for
// tools that may run for hours.
func (c *Connection) DialForLong(ctx context.Context, io tool.IO) (*kgo.Client, func(), error) {
	props, err := c.Properties()
	if err != nil {
		return nil, nil, err
	}
	return dialForLong(ctx, io, c.Bootstrap.Value(), props)
}

func dialForLong(ctx context.Context, io tool.IO, bootstrap string, props map[string]string) (*kgo.Client, func(), error) {
	changed := new(changeTracker)
	warned := &warnings{to: io.Err}
	io.Err = warned
	opts := []kgo.Opt{kgo.WithHooks(changed, warnUnused(io.Err, props)), kgo.BrokerMaxReadBytes(maxResponseBytes)}
	limit, _ := apiTimeout(props) // if the value is invalid, the call to newWith below fails
	if 0 < limit && limit < defaultRetryTimeout {
		opts = append(opts, kgo.RetryTimeout(limit))
	}
	client, err := newWith(io, &dialer{option: bootstrapServer, withdraws: true}, bootstrap, LimitEachWait(props), opts...)
	if err != nil {
		return nil, nil, err
	}
	_, stop := WithGrace(ctx, client)
	return client, func() {
		defer stop()
		warned.ended.Store(true)
		changed.await(ctx, client)
		client.Close()
	}, nil
}

// LimitEachWait returns props with the request timeout and the connection setup timeout capped at
// default.api.timeout.ms. It is for tools that have no overall time limit. It leaves invalid values
// unchanged, so that [New] reports them.
func LimitEachWait(props map[string]string) map[string]string {
	limit, err := Duration(props, "default.api.timeout.ms", 0)
	if err != nil || limit == 0 {
		return props
	}
	limit = max(limit, minRequestTimeout)
	props = tool.Merge(props)
	for key, fallback := range map[string]time.Duration{"request.timeout.ms": defaultRequestTimeout, setupTimeoutKey: dialTimeout} {
		if own, err := Duration(props, key, fallback); err == nil && own > limit {
			props[key] = strconv.FormatInt(limit.Milliseconds(), 10)
		}
	}
	return props
}

// The client library's default and minimum of request.timeout.ms.
const (
	defaultRequestTimeout = 10 * time.Second
	minRequestTimeout     = 100 * time.Millisecond
)

const setupTimeoutKey = "socket.connection.setup.timeout.ms"

// defaultUnreachable is how long a tool tries to reach any broker before it gives up, unless
// default.api.timeout.ms is set. It is shorter than the 60 s of Kafka's tools, but long enough for
// a broker that has just been started.
const defaultUnreachable = 10 * time.Second

func apiTimeout(props map[string]string) (time.Duration, error) {
	return Duration(props, "default.api.timeout.ms", time.Minute)
}

func Duration(props map[string]string, key string, fallback time.Duration) (time.Duration, error) {
	return clientconfig.Duration(props, key, fallback)
}

// New creates a client from Kafka's client properties, which opts override. The client connects
// when it sends its first request.
func New(io tool.IO, bootstrap string, props map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	warn := kgo.WithHooks(warnUnused(io.Err, props))
	return newWith(io, &dialer{option: bootstrapServer}, bootstrap, props, append([]kgo.Opt{warn}, opts...)...)
}

// NewProbe creates a client that tries only once to connect, and prints no warnings. It is for
// tools that report unreachable nodes themselves.
func NewProbe(address string, props map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	return New(tool.IO{Err: io.Discard}, address, tool.Merge(props, map[string]string{"default.api.timeout.ms": "1"}), opts...)
}

// These options specify the bootstrap addresses.
const (
	bootstrapServer     = "--bootstrap-server"
	bootstrapController = "--bootstrap-controller"
)

// newWith is like New, but does not warn of unused properties. It fills in the rest of the dialer.
func newWith(io tool.IO, dial *dialer, bootstrap string, props map[string]string, opts ...kgo.Opt) (*kgo.Client, error) {
	seeds, err := parseSeeds(dial.option, bootstrap)
	if err != nil {
		return nil, err
	}
	if err := clientconfig.CheckProtection(props); err != nil {
		return nil, err
	}
	props, err = WithJava(props, config.ClientUses(props))
	if err != nil {
		return nil, err
	}
	tls, err := secure(props, io.Err)
	if err != nil {
		return nil, err
	}
	timeout, err := Duration(props, "default.api.timeout.ms", defaultUnreachable)
	if err != nil {
		return nil, err
	}
	setup, err := Duration(props, setupTimeoutKey, dialTimeout)
	if err != nil {
		return nil, err
	}
	dial.warnings = io.Err
	dial.seeds = seeds
	dial.tls = tls
	dial.timeout = timeout
	dial.setup = setup
	connect := observed(dial.DialContext, newWaitReporter(io.Err).observe)
	if IsUnacknowledged(props) {
		limit, _ := Duration(props, "request.timeout.ms", defaultRequestTimeout) // clientOptions checks it.
		connect = toLeadersOnly(connect, cmp.Or(limit, defaultRequestTimeout))
	}
	if io.DryRun {
		connect = readOnly(connect)
	} else if io.HasOrigin() {
		connect = beforeChanges(connect, func(string) error {
			io.AnnounceOrigin()
			return nil
		})
	}
	// These defaults suit a short-lived tool, which should refresh metadata and retry without long
	// pauses.
	all := []kgo.Opt{
		kgo.SeedBrokers(seeds...), kgo.Dialer(connect), kgo.ClientID("adminclient-1"), kgo.DisableClientMetrics(),
		kgo.MetadataMinAge(50 * time.Millisecond), abortable(),
		kgo.RetryBackoffFn(func(int) time.Duration { return 100 * time.Millisecond }),
	}
	if IsUnacknowledged(props) {
		all = append(all, kgo.ConnIdleTimeout(maxIdleWithoutAcks))
	}
	fromProps, err := clientOptions(props)
	if err != nil {
		return nil, err
	}
	return kgo.NewClient(append(append(all, fromProps...), opts...)...)
}

// ParseBootstrap parses a list of addresses. As in Kafka, each address needs a port.
func ParseBootstrap(list string) ([]string, error) { return parseSeeds(bootstrapServer, list) }

// ParseAddresses is like ParseBootstrap, for another option.
func ParseAddresses(option *tool.Flag) ([]string, error) {
	return parseSeeds("--"+option.Name(), option.Value())
}

func parseSeeds(option, list string) ([]string, error) {
	var seeds []string
	for _, address := range strings.Split(list, ",") {
		address = strings.TrimSpace(address)
		if address == "" {
			continue
		}
		// Kafka allows a protocol in front: PLAINTEXT://host:port.
		if _, rest, ok := strings.Cut(address, "://"); ok {
			address = rest
		}
		host, port, err := net.SplitHostPort(address)
		if n, perr := strconv.Atoi(port); err != nil || host == "" || perr != nil || n < 1 || n > 65535 {
			//nolint:staticcheck // shown to the user as it is
			return nil, fmt.Errorf("Invalid address %q in %s: give host:port, for example localhost:9092", address, option)
		}
		seeds = append(seeds, address)
	}
	if len(seeds) == 0 {
		//nolint:staticcheck // shown to the user as it is
		return nil, fmt.Errorf("No address given: set %s, for example %[1]s localhost:9092", option)
	}
	return seeds, nil
}

// clientOptions translates the properties that producers, consumers and admin clients have in
// common.
func clientOptions(props map[string]string) ([]kgo.Opt, error) {
	mechanism, err := saslMechanism(props)
	if err != nil {
		return nil, err
	}
	var opts []kgo.Opt
	if mechanism != nil {
		opts = append(opts, kgo.SASL(mechanism))
	}
	if id := props["client.id"]; id != "" {
		opts = append(opts, kgo.ClientID(id))
	}
	for key, opt := range map[string]func(time.Duration) kgo.Opt{
		"request.timeout.ms":      func(d time.Duration) kgo.Opt { return kgo.RequestTimeoutOverhead(d) },
		"connections.max.idle.ms": func(d time.Duration) kgo.Opt { return kgo.ConnIdleTimeout(d) },
		"metadata.max.age.ms":     func(d time.Duration) kgo.Opt { return kgo.MetadataMaxAge(max(d, 50*time.Millisecond)) },
	} {
		if props[key] == "" {
			continue
		}
		d, err := Duration(props, key, 0)
		if err != nil {
			return nil, err
		}
		opts = append(opts, opt(d))
	}
	return opts, nil
}

// WithOverrides returns a copy of props, overridden by key=value arguments from the command line.
// Both sources may define config providers and refer to them.
func WithOverrides(props map[string]string, words []string) (map[string]string, error) {
	props = tool.Merge(props)
	for _, word := range words {
		key, value, _ := strings.Cut(word, "=")
		props[strings.TrimSpace(key)] = value
	}
	if len(words) == 0 {
		return props, nil
	}
	return ResolveProviders(props)
}

// ResolveProviders returns a copy of props in which the references to config providers are
// replaced.
func ResolveProviders(props map[string]string) (map[string]string, error) {
	return config.ResolveClient(props, javaOptions())
}

// LoadClient reads a client's properties file.
func LoadClient(path string) (map[string]string, error) {
	props, err := config.ReadClientProperties(path, javaOptions())
	if err != nil {
		return nil, fmt.Errorf("cannot read the properties file %s: %w", path, err)
	}
	return props, nil
}
