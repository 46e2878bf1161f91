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

// Replica receives the result of a comparison with the store.
type Replica interface {
	Resume(how log.Resumption, leaderEpoch int32) error
	ReportRemoteEpoch(remote, leaderEpoch int32)
	SettleStart(l *log.Log, examined, start int64, earlier []logfile.EpochStart) error
}

// Subject is the kind of comparison that a replica needs.
type Subject int

// These are the values of Subject.
const (
	End   Subject = iota // a new leader waits to learn whether the store has newer records
	Start                // the replica's log start offset may be wrong
	Gaps                 // the catalog may have lost entries for a leader's remote segments
)

// Question requests the comparison of a replica with the store. Questions are used as map keys, so
// a change of any field restarts the comparison.
type Question struct {
	Replica     Replica
	Log         *log.Log
	About       Subject
	CatalogLoss int32 // set for Gaps, so that each new loss restarts the comparison

	// The remaining fields are set only if About is End.
	log.TierWait
	Timeout     time.Duration // how long a leader waits for the store and the catalog; negative: without limit
	SwitchedOff bool          // the topic no longer has tiered storage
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
	// StateAt returns the epochs and producer state at the end of the finished segment that
	// contains offset in the given epoch.
	StateAt func(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error)
	// AwaitMetadata returns when the replicas have the metadata that was committed before the call.
	AwaitMetadata func(context.Context) error

	Log   *slog.Logger
	Board *health.Board
}
