package tasks

import (
	"cmp"
	"context"
	"log/slog"
	"math/rand/v2"
	"time"

	"gregor/internal/base/backoff"
	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/network/quota"
	"gregor/internal/storage/log"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// Replica provides the log and the role of a partition replica on this broker.
type Replica interface {
	// Topic returns the topic name under which the segments are kept in the remote store. It may
	// differ from the topic's current name.
	Topic() string
	TopicID() metadata.UUID
	Index() int32
	// Log returns nil while the replica is offline. A move to another directory replaces the log.
	Log() *log.Log
	Role() Role
	// RaiseStart raises the log start, if this broker still leads in the given epoch.
	RaiseStart(offset int64, leaderEpoch int32) error
}

// Role is a replica's role according to this broker's metadata.
type Role struct {
	Leads bool
	Epoch int32 // the leader epoch
	// Restoring is true while the topic is being restored, or while the local log is being compared
	// with the remote store. While it is true, the local log must not be used to decide which
	// remote segments belong to the partition.
	Restoring bool
}

// Catalog records which segments are in the store. A write returns once it is committed and visible
// in View. After an error, the write may have been committed or may still be committed.
type Catalog interface {
	// View returns a partition's segments without blocking. It fails until this broker has loaded
	// them.
	View(tiered.Partition) (catalog.View, error)
	// Reachable returns an error if the catalog is known to be unavailable for the partition, so
	// that neither writes nor Sync would succeed. It does not block.
	Reachable(tiered.Partition) error
	// Sync waits until View reflects all records that were committed before the call.
	Sync(context.Context, tiered.Partition) error
	Partitions() []tiered.Partition
	// Leads reports whether this broker is responsible for cleaning up a partition's remote
	// segments. One broker has that duty even after the topic has been deleted.
	Leads(tiered.Partition) bool

	Add(context.Context, tiered.Segment) error
	Update(context.Context, ...tiered.Segment) error
	MarkDeleted(context.Context, tiered.Partition) error
}

// Bucket uploads, reads and deletes remote segments; see [layout.Bucket].
type Bucket interface {
	Upload(context.Context, tiered.Segment, *log.SegmentCopy) (custom []byte, err error)
	Delete(context.Context, ...tiered.Segment) error
	Probe(context.Context, tiered.Segment) error
	Open(context.Context, tiered.Segment, ...layout.Index) (*layout.Opened, log.SegmentIndexes, error)
}

// Guard decides whether this cluster may currently write and delete objects in the remote store.
// Allow returns an error if it may not.
type Guard interface {
	Allow(context.Context) error
}

// Options contains the dependencies and settings of Tasks. Omitted settings get Kafka's defaults.
// The functions are called concurrently, and only functions with a context may block.
type Options struct {
	Broker  int32
	Catalog Catalog
	Bucket  Bucket
	Guard   Guard
	// Replicas returns this broker's replicas that use tiered storage. That includes replicas whose
	// tiering has just been disabled, or that still have records in the remote store.
	Replicas func() []Replica
	// TopicExists reports whether the metadata of this broker has a topic.
	TopicExists func(metadata.UUID) bool
	// TopicDeleted reports whether the metadata remembers the deletion of a topic. It may be nil.
	TopicDeleted func(metadata.UUID) bool
	// OwnerSince returns when this cluster became the owner of its key prefix in the remote store,
	// or an error if it is not the owner. It is required if TopicDeleted is set.
	OwnerSince func(context.Context) (time.Time, error)
	// LateDeletions reports whether a former leader may still be deleting remote segments of the
	// partition. If so, this broker keeps its local segments for a grace period (see grace.go). The
	// field may be nil.
	LateDeletions func(tiered.Partition) LateDeletions
	// CommitPending waits until the catalog of remote segments reflects all records about the
	// partition in __remote_log_metadata, even records that are not committed yet. To do so, it
	// appends one more record, and waits until that record is committed. CommitPending is required
	// if LateDeletions is set.
	CommitPending func(context.Context, tiered.Partition) error
	// AwaitMetadata waits until this broker's replicas reflect all changes of leaders and settings
	// that were committed before the call. It fails if the broker is cut off from the controllers.
	// It is called only before deletions, and may be nil. docs/decisions/0033-tiered-storage.md
	// describes the limits of this check.
	AwaitMetadata func(context.Context) error
	// AbortUploads removes the parts of unfinished multipart uploads that began before a time. It
	// may be nil.
	AbortUploads func(ctx context.Context, before time.Time) (int, error)

	Interval time.Duration // how often all partitions are examined, even without changes
	// Backoff sets the pauses before failed work on a partition is retried. Its Random field is
	// ignored.
	Backoff        backoff.Backoff
	MaxCustomBytes int // size limit for a segment's custom metadata

	Copiers  func() int // number of concurrent uploads
	Expirers func() int // how many partitions may delete remote segments at once
	// Followers limits how many replicas at once compare their logs with the list of remote
	// segments.
	Followers func() int

	CopyBytesPerSecond func() int64 // quota for the whole broker; 0 or less means no limit
	// CopyWindow is the window over which CopyBytesPerSecond is measured. It sets the size of a
	// burst after an idle period: with 11 samples of one second, uploads may use 10 seconds' worth
	// of quota at once.
	CopyWindow quota.Window
	// UploadBytesPerSecond limits the combined transfer rate of all uploads, whereas
	// CopyBytesPerSecond only delays their starts. 0 or less means no limit.
	UploadBytesPerSecond int64

	Now   func() time.Time // the wall clock; nil is time.Now
	Log   *slog.Logger
	Board *health.Board
}

func (o Options) withDefaults() Options {
	o.Interval = cmp.Or(o.Interval, 30*time.Second)
	if b := o.Backoff; b.First == 0 && b.Max == 0 && b.Jitter == 0 {
		o.Backoff = backoff.Backoff{First: 500 * time.Millisecond, Max: 30 * time.Second, Jitter: 0.2}
	}
	o.Backoff.First = max(o.Backoff.First, time.Millisecond)
	o.Backoff.Max = max(o.Backoff.Max, time.Millisecond)
	o.Backoff.Random = rand.Float64
	o.MaxCustomBytes = cmp.Or(o.MaxCustomBytes, 128)
	o.CopyWindow = cmp.Or(o.CopyWindow, quota.Window{Samples: 11, Width: time.Second})
	o.Copiers = orConstant(o.Copiers, 10)
	o.Expirers = orConstant(o.Expirers, 10)
	o.Followers = orConstant(o.Followers, 2)
	o.CopyBytesPerSecond = orConstant(o.CopyBytesPerSecond, 0)
	if o.Now == nil {
		o.Now = time.Now
	}
	o.Log = cmp.Or(o.Log, slog.New(slog.DiscardHandler))
	return o
}

func orConstant[T any](f func() T, value T) func() T {
	if f != nil {
		return f
	}
	return func() T { return value }
}
