// Package gregor runs a Kafka broker inside a Go program: for tests that need a real broker, and
// for programs that need a log.
//
//	b, err := gregor.Start(ctx, gregor.Config{Dir: "data"})
//	if err != nil {
//		return err
//	}
//	defer b.Close()
//	// any Kafka client: b.Addr()
//
// The broker is its own controller and stores everything in one directory, in Apache Kafka's
// format. It has no global state: a program can run several brokers, each with its own directory.
//
// [StartCluster] runs several nodes for a test, with TLS and users if you ask for them. The test
// can drop and delay requests ([Cluster.Inject]), and kill a [Node], cut it off or fill its disk.
package gregor

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"slices"
	"time"

	"gregor/internal/base/logging"
	"gregor/internal/config"
	"gregor/internal/node"
)

// Config has the settings of a broker. The zero Config is a broker at a free port of the loopback
// interface. Its data is deleted when it is closed.
type Config struct {
	// Dir is the data directory, which is created if it does not exist. If Dir is empty, the data
	// is in a temporary directory that Close removes.
	Dir string

	// Addr is the address to listen at (host:port). Port 0 means any free port. The default is
	// 127.0.0.1:0.
	Addr string

	// Properties are settings as in Kafka's server.properties. They override the other fields.
	Properties map[string]string

	// Log receives the log of the broker, one line for each message. If Log is nil, nothing is
	// logged.
	Log io.Writer

	// LogLevel is the lowest level that is logged: TRACE, DEBUG, INFO, WARN or ERROR. The default
	// is INFO.
	LogLevel string

	// SchemaRegistry turns on the schema registry, at a free port of the loopback interface: see
	// [Broker.RegistryURL].
	SchemaRegistry bool
}

// Broker is a running broker.
type Broker struct {
	node *node.Node
	// temp is the temporary directory that Close removes, or "" if the caller has given a
	// directory.
	temp string
}

// Start starts a broker and returns when it can serve clients. The context limits only the start.
// If a setting is invalid, Start returns an error with the valid values and writes nothing.
func Start(ctx context.Context, c Config) (b *Broker, err error) {
	b = &Broker{}
	defer func() {
		if err != nil {
			_ = os.RemoveAll(b.temp)
			b = nil
		}
	}()
	if c.Dir == "" {
		if c.Dir, err = os.MkdirTemp("", "gregor-"); err != nil {
			return b, err
		}
		b.temp = c.Dir
	}
	if c.Addr == "" {
		c.Addr = "127.0.0.1:0"
	}
	props := map[string]string{
		"listeners":                        "PLAINTEXT://" + c.Addr,
		"log.dirs":                         c.Dir,
		"group.initial.rebalance.delay.ms": "0", // do not wait for more members of a new group
	}
	if c.SchemaRegistry {
		props[registryKey] = "http://127.0.0.1:0"
	}
	maps.Copy(props, c.Properties)
	options, err := nodeOptions(props, c.Log, c.LogLevel)
	if err != nil {
		return b, fmt.Errorf("gregor: %w", err)
	}
	options.TemporaryData = slices.Equal(options.Config.LogDirs(), []string{b.temp})
	if b.node, err = node.Start(ctx, options); err != nil {
		return b, fmt.Errorf("gregor: %w", err)
	}
	return b, nil
}

// nodeOptions checks the settings of a node, and logs the warnings about them.
func nodeOptions(props map[string]string, log io.Writer, logLevel string) (node.Options, error) {
	values, warnings, err := config.ParseBroker(props)
	if err != nil || log == nil {
		return node.Options{Config: values}, err
	}
	level := slog.LevelInfo
	if logLevel != "" {
		if level, err = logging.ParseLevel(logLevel); err != nil {
			return node.Options{}, err
		}
	}
	logs := logging.New(log, level)
	for _, w := range warnings {
		logs.Part("config").Warn(w.Message, "key", w.Key)
	}
	return node.Options{Config: values, Logs: logs}, nil
}

// Addr returns the address (host:port) that clients use as bootstrap server.
func (b *Broker) Addr() string { return b.node.Addr("") }

// ClusterID returns the id of the cluster. It was created when the directory was first used.
func (b *Broker) ClusterID() string { return b.node.ClusterID() }

// NodeID returns the id of the broker.
func (b *Broker) NodeID() int32 { return b.node.NodeID() }

// Failed returns a channel that is closed when the broker cannot continue, for example because its
// disk failed. Err then returns the reason. The caller must still call Close.
func (b *Broker) Failed() <-chan struct{} { return b.node.Failed() }

// Err returns why the broker failed, or nil.
func (b *Broker) Err() error { return b.node.Err() }

// closeTimeout is how long Close waits for pending replies.
const closeTimeout = 5 * time.Second

// Close stops the broker. It answers the requests that it has received, and syncs and closes the
// files. It may be called twice.
func (b *Broker) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()
	err := b.node.Close(ctx)
	if b.temp != "" {
		_ = os.RemoveAll(b.temp)
	}
	return err
}
