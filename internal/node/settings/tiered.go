package settings

import (
	"math"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/memory"
	"gregor/internal/config"
	"gregor/internal/network/quota"
	"gregor/internal/tiered/feed"
	"gregor/internal/tiered/reader"
	"gregor/internal/tiered/tasks"
)

// RemoteLogTopic returns the partition count, replication factor and minimum ISR for creating
// __remote_log_metadata. By default the topic has no more replicas than __consumer_offsets, so that
// a small cluster needs no further setting.
func RemoteLogTopic(broker, plugins *config.Values) feed.Options {
	const replicasKey = "rlmm.config.remote.log.metadata.topic.replication.factor"
	replicas := plugins.Int(replicasKey)
	if plugins.Source(replicasKey) == config.SourceDefault {
		replicas = min(replicas, broker.Int("offsets.topic.replication.factor"))
	}
	return feed.Options{
		Partitions:        plugins.Int32("rlmm.config.remote.log.metadata.topic.num.partitions"),
		ReplicationFactor: int16(replicas),
		MinISR:            min(replicas, plugins.Int("rlmm.config.remote.log.metadata.topic.min.isr")),
	}
}

// TieredTasks returns the settings of the tasks that copy and delete remote segments.
func TieredTasks(live *config.Live, plugins *config.Values) tasks.Options {
	v := live.Load()
	var uploadLimit int64
	if key := "rsm.config.upload.rate.limit.bytes.per.second"; plugins.Has(key) {
		uploadLimit = plugins.Int64(key)
	}
	return tasks.Options{
		Interval: v.Millis("remote.log.manager.task.interval.ms"),
		Backoff: backoff.Backoff{
			First:  v.Millis("remote.log.manager.task.retry.backoff.ms"),
			Max:    v.Millis("remote.log.manager.task.retry.backoff.max.ms"),
			Jitter: v.Float("remote.log.manager.task.retry.jitter"),
		},
		MaxCustomBytes: v.Int("remote.log.metadata.custom.metadata.max.bytes"),
		Copiers:        func() int { return live.Load().Int("remote.log.manager.copier.thread.pool.size") },
		Expirers:       func() int { return live.Load().Int("remote.log.manager.expiration.thread.pool.size") },
		Followers:      func() int { return live.Load().Int("remote.log.manager.follower.thread.pool.size") },
		CopyBytesPerSecond: func() int64 {
			return zeroIfUnlimited(live.Load().Int64("remote.log.manager.copy.max.bytes.per.second"))
		},
		CopyWindow: quota.Window{
			Samples: v.Int("remote.log.manager.copy.quota.window.num"),
			Width:   time.Duration(v.Int("remote.log.manager.copy.quota.window.size.seconds")) * time.Second,
		},
		UploadBytesPerSecond: uploadLimit,
	}
}

// BackupInterval returns how often a broker saves topic settings and committed offsets in the
// remote store.
func BackupInterval(v *config.Values) time.Duration {
	const key = "remote.log.backup.interval.ms"
	if v.Has(key) {
		return v.Millis(key)
	}
	return max(v.Millis("remote.log.manager.task.interval.ms"), time.Second)
}

// minRemoteCacheBytes is the smallest valid value of remote.log.cache.bytes.
const minRemoteCacheBytes = 16 << 20

// RemoteReads returns the settings of the reader of remote records.
func RemoteReads(live *config.Live) reader.Options {
	v := live.Load()
	return reader.Options{
		CacheBytes:      max(bufferBytes(v, "remote.log.cache.bytes"), minRemoteCacheBytes),
		IndexCacheBytes: indexCacheBytes(v),
		Threads:         func() int { return live.Load().Int("remote.log.reader.threads") },
		MaxBytesPerSecond: func() int64 {
			return zeroIfUnlimited(live.Load().Int64("remote.log.manager.fetch.max.bytes.per.second"))
		},
		QuotaWindow: quota.Window{
			Samples: v.Int("remote.log.manager.fetch.quota.window.num"),
			Width:   time.Duration(v.Int("remote.log.manager.fetch.quota.window.size.seconds")) * time.Second,
		},
	}
}

// indexCacheBytes returns the memory limit for cached indexes of remote segments. In Kafka,
// remote.log.index.file.cache.total.size.bytes limits a cache on disk, and its default is too large
// for a cache in memory. So the reader's default applies instead of a larger value.
func indexCacheBytes(v *config.Values) int64 {
	if bytes := v.Int64("remote.log.index.file.cache.total.size.bytes"); bytes <= reader.DefaultIndexCacheBytes {
		return bytes
	}
	return memory.Fit[int64](reader.DefaultIndexCacheBytes)
}

// zeroIfUnlimited converts a rate limit for gregor's tiered storage. Kafka expresses "unlimited" as
// math.MaxInt64, and gregor as 0.
func zeroIfUnlimited(rate int64) int64 {
	if rate == math.MaxInt64 {
		return 0
	}
	return rate
}
