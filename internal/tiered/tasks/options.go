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

// Replica is a replica on this broker.
type Replica interface {
	// Topic returns the name that the topic has in the remote tier.
	Topic() string
	TopicID() metadata.UUID
	Index() int32
	// Log returns nil while the replica is offline. A move to another directory replaces the log.
	Log() *log.Log
	Role() Role
	// RaiseStart raises the log start, if this broker still leads in the given epoch.
	RaiseStart(offset int64, leaderEpoch int32) error
}

// Role is what the metadata says about a replica, as far as this broker knows.
type Role struct {
	Leads     bool
	Epoch     int32 // the leader epoch
	Restoring bool  // a restore or a comparison with the store has not ended, so the log does not say yet which segments belong to it
}

// Catalog records which segments the store has. Its writes return when they are committed, and View shows them. After an error a
// write may or may not have happened, and may still happen.
type Catalog interface {
	// View does not wait. It fails until this broker has loaded the records of the partition.
	View(tiered.Partition) (catalog.View, error)
	// Reachable does not wait. It fails while the calls below are known to wait in vain for this partition.
	Reachable(tiered.Partition) error
	// Sync returns when View shows all that was committed before the call.
	Sync(context.Context, tiered.Partition) error
	Partitions() []tiered.Partition
	// Leads is true on one broker for each partition, also after its topic was deleted.
	Leads(tiered.Partition) bool

	Add(context.Context, tiered.Segment) error
	Update(context.Context, ...tiered.Segment) error
	MarkDeleted(context.Context, tiered.Partition) error
}

// Bucket holds the objects of segments.
type Bucket interface {
	Upload(context.Context, tiered.Segment, *log.SegmentCopy) (custom []byte, err error)
	Delete(context.Context, ...tiered.Segment) error
	Look(context.Context, tiered.Segment) error
	Open(context.Context, tiered.Segment, ...layout.Index) (*layout.Opened, log.SegmentIndexes, error)
}

// Guard says whether this cluster may write and delete in the bucket now.
type Guard interface {
	Allow(context.Context) error
}

// Options are the parts and the settings of Tasks. The settings may be left out, and then have Kafka's defaults. The functions are
// called from several goroutines, and only those with a context may wait.
type Options struct {
	Broker  int32
	Catalog Catalog
	Bucket  Bucket
	Guard   Guard
	// Replicas returns the replicas that have to do with tiered storage: their topic has it or has just switched it off, or their
	// log has a remote part.
	Replicas func() []Replica
	// TopicExists reports whether the metadata of this broker has a topic.
	TopicExists func(metadata.UUID) bool
	// TopicDeleted reports whether the metadata remembers the deletion of a topic. It may be nil.
	TopicDeleted func(metadata.UUID) bool
	// OwnerSince returns since when this cluster owns the prefix, or why it does not. TopicDeleted needs it.
	OwnerSince func(context.Context) (time.Time, error)
	// LateDeletions says what the metadata knows about deletions without a notice. It may be nil.
	LateDeletions func(tiered.Partition) LateDeletions
	// CommitPending is Catalog.Sync for the records that are not committed yet too. It writes one. LateDeletions needs it.
	CommitPending func(context.Context, tiered.Partition) error
	// AwaitMetadata returns when the replicas have the roles and the settings that were committed before the call. It fails on a
	// broker that is cut off from the controllers. It is called only when there is something to delete. It may be nil.
	// Decision 33 has its limits.
	AwaitMetadata func(context.Context) error
	// AbortUploads removes what unfinished uploads that began before a time have left below the prefix. It may be nil.
	AbortUploads func(ctx context.Context, before time.Time) (int, error)

	Interval time.Duration // all partitions are examined so often, also if nothing has changed
	// Backoff sets the pauses between the failed steps of a partition. Its Random is ignored.
	Backoff        backoff.Backoff
	MaxCustomBytes int // of the custom metadata of a segment

	Copiers   func() int // copies at a time
	Expirers  func() int // partitions that are deleted from at a time
	Followers func() int // replicas that are compared with the catalog at a time

	CopyBytesPerSecond func() int64 // of the whole broker; 0 or less is no limit
	CopyWindow         quota.Window // after a pause, the quota of all samples but one may be used at once
	// UploadBytesPerSecond spreads the bytes of all uploads evenly over time, while the quota only delays their beginnings.
	// 0 or less is no limit.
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
