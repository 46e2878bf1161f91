package settings

import (
	"log/slog"
	"time"

	"gregor/internal/config"
	"gregor/internal/storage/replica"
	"gregor/internal/storage/replica/fetcher"
)

// Kafka's replica selectors (KIP-392). Other classes are Java code, which this broker cannot run.
const (
	leaderSelector    = "org.apache.kafka.common.replica.LeaderSelector"
	rackAwareSelector = "org.apache.kafka.common.replica.RackAwareReplicaSelector"
)

func isKnownSelector(class string) bool {
	return class == "" || class == leaderSelector || class == rackAwareSelector
}

// Nearest returns a function that reports whether consumers are sent to a replica in their rack.
func Nearest(v *config.Values, logger *slog.Logger) func() bool {
	class := v.String("replica.selector.class")
	if !isKnownSelector(class) {
		logger.Warn("unknown replica.selector.class: consumers read from leaders only; use "+rackAwareSelector+" or "+leaderSelector,
			"class", class)
	}
	return func() bool { return class == rackAwareSelector }
}

// ReplicationRates returns the limits for replication (KIP-73) and for moving replicas between log
// directories (KIP-113).
func ReplicationRates(v *config.Values) replica.Rates {
	return replica.Rates{
		Leader:         v.Int64("leader.replication.throttled.rate"),
		Follower:       v.Int64("follower.replication.throttled.rate"),
		MoveDirs:       v.Int64("replica.alter.log.dirs.io.max.bytes.per.second"),
		Samples:        v.Int("replication.quota.window.num"),
		SampleWidth:    time.Duration(v.Int("replication.quota.window.size.seconds")) * time.Second,
		DirSamples:     v.Int("alter.log.dirs.replication.quota.window.num"),
		DirSampleWidth: time.Duration(v.Int("alter.log.dirs.replication.quota.window.size.seconds")) * time.Second,
	}
}

// Fetching returns the settings of follower fetches. They are read again when the configuration
// changes, not for each request.
func Fetching(live *config.Live) func() fetcher.Config {
	return cached(live, func(v *config.Values) fetcher.Config {
		return fetcher.Config{
			Fetchers:      v.Int("num.replica.fetchers"),
			Wait:          v.Millis("replica.fetch.wait.max.ms"),
			MinBytes:      v.Int32("replica.fetch.min.bytes"),
			MaxBytes:      v.Int32("replica.fetch.response.max.bytes"),
			PartitionMax:  v.Int32("replica.fetch.max.bytes"),
			Backoff:       v.Millis("replica.fetch.backoff.ms"),
			SocketTimeout: v.Millis("replica.socket.timeout.ms"),

			WaitIsDefault:  v.Source("replica.fetch.wait.max.ms") == config.SourceDefault,
			FromLastTiered: v.Bool("follower.fetch.last.tiered.offset.enable"),
		}
	})
}
