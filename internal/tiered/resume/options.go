package resume

import (
	"context"
	"log/slog"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
	"gregor/internal/tiered/layout"
)

// Replica is a partition replica on this broker. A Resumer calls its methods after comparing its
// log with the remote store.
type Replica interface {
	Resume(how log.Resumption, leaderEpoch int32) error
	ReportRemoteEpoch(remote, leaderEpoch int32)
	SettleStart(l *log.Log, examined, start int64, earlier []logfile.EpochStart) error
}

// Subject is the reason why a replica's log must be compared with the remote store.
type Subject int

// These are the values of Subject.
const (
	End   Subject = iota // a new leader waits to learn whether the store has newer records
	Start                // the replica's log start offset may be wrong
	// Gaps means that __remote_log_metadata may have lost the entries for some remote segments of a
	// partition that this broker leads.
	Gaps
)

// Question is a request to compare a replica's log with its segments in the remote store. Running
// comparisons are keyed by their Question, so a change of any field restarts the comparison.
type Question struct {
	Replica Replica
	Log     *log.Log
	About   Subject
	// CatalogLoss is the last leader epoch in which __remote_log_metadata may have lost records
	// about this partition. It is set only if About == Gaps. Each new loss changes it, which
	// triggers another comparison of the log with the remote store.
	CatalogLoss int32

	// The remaining fields are set only if About == End. In that case a new leader is waiting to
	// learn whether the remote store has newer records than its local log.
	log.TierWait
	// Timeout is how long the leader waits for the remote store and __remote_log_metadata. A
	// negative value means no limit.
	Timeout     time.Duration
	SwitchedOff bool // the topic no longer has tiered storage
}

// Catalog reads and writes the list of remote segments.
type Catalog interface {
	Sync(ctx context.Context, p tiered.Partition) error
	View(p tiered.Partition) (catalog.View, error)
	Add(context.Context, tiered.Segment) error
	Update(context.Context, ...tiered.Segment) error
}

// Options are the parts of a broker that a Resumer needs.
type Options struct {
	Image     func() *metadata.Image
	Questions func() []Question
	Catalog   Catalog
	Bucket    *layout.Bucket
	// StateAt finds the fully uploaded segment that contains offset in the given leader epoch. It
	// returns the leader epochs and the producer state at the end of that segment.
	StateAt func(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error)
	// AwaitMetadata waits until this broker's replicas have applied all cluster metadata that was
	// committed before the call.
	AwaitMetadata func(context.Context) error

	Log   *slog.Logger
	Board *health.Board
}
