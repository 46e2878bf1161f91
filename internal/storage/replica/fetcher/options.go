package fetcher

import (
	"context"
	"log/slog"
	"time"

	"gregor/internal/base/health"
)

// Options connects a [Pool] with its broker.
type Options struct {
	// Context stops all fetchers when it ends.
	Context     context.Context
	NodeID      int32
	BrokerEpoch func() int64
	Config      func() Config
	Clock       func() time.Time
	Logger      *slog.Logger
	// Failures collects failed fetches and connections for the node's health report.
	Failures *health.Recent
	// Classify returns the class of an error of a [Follower], and Other for an error that it does
	// not know.
	Classify func(error) ErrorClass
	// Connect opens a connection to a broker. If Connect is nil and Inline is not set, nothing is
	// fetched.
	Connect func(ctx context.Context, broker int32) (Conn, error)
	// Inline makes the Pool deterministic for simulations. It then starts no goroutine and opens no
	// connection, and the caller drives each [Pool.Machine].
	Inline bool
}

// Config is the configuration of followers: the replica.fetch.* keys.
type Config struct {
	Fetchers      int           // num.replica.fetchers: connections to one leader
	Wait          time.Duration // replica.fetch.wait.max.ms: longest wait of a fetch for records
	MinBytes      int32         // replica.fetch.min.bytes
	MaxBytes      int32         // replica.fetch.response.max.bytes
	PartitionMax  int32         // replica.fetch.max.bytes, of one partition
	Backoff       time.Duration // replica.fetch.backoff.ms: longest pause after a failure
	SocketTimeout time.Duration // replica.socket.timeout.ms: the connection is closed after so long without an answer
	// WaitIsDefault is true if replica.fetch.wait.max.ms is not set. Only then may an idle follower
	// use a longer wait; see [SetIdleWait].
	WaitIsDefault bool
	// FromLastTiered is follower.fetch.last.tiered.offset.enable: an empty replica skips all
	// records that the remote tier has.
	FromLastTiered bool
}

// DefaultConfig returns Kafka's defaults.
func DefaultConfig() Config {
	return Config{Fetchers: 1, Wait: 500 * time.Millisecond, MinBytes: 1, MaxBytes: 10 << 20, PartitionMax: 1 << 20,
		Backoff: time.Second, SocketTimeout: 30 * time.Second}
}
