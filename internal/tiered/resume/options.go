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

// Replica takes the answer to a Question.
type Replica interface {
	Resume(how log.Resumption, leaderEpoch int32) error
	ReportRemoteEpoch(remote, leaderEpoch int32)
	SettleStart(l *log.Log, examined, start int64, earlier []logfile.EpochStart) error
}

// Subject says what is in question.
type Subject int

// The subjects.
const (
	End   Subject = iota // a leader waits to learn where it goes on
	Start                // the files of a replica do not prove its start
	Gaps                 // the catalog may have lost segments of a leader
)

// Question is a replica that must be compared with the store. Questions are comparable, and one that changes is begun anew.
type Question struct {
	Replica     Replica
	Log         *log.Log
	About       Subject
	CatalogLoss int32 // for Gaps, so that each loss is a new question

	// The rest is for End.
	log.TierWait
	Timeout     time.Duration // how long a leader waits for the store and the catalog; negative: without limit
	SwitchedOff bool          // the topic no longer has tiered storage
}

// Catalog has the remote segments of the cluster.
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
	// StateAt returns the state after the finished segment that has an offset in an epoch.
	StateAt func(ctx context.Context, l tiered.Log, offset int64, epoch int32) (log.RemoteState, error)
	// AwaitMetadata returns when the replicas have the metadata that was committed before the call.
	AwaitMetadata func(context.Context) error

	Log   *slog.Logger
	Board *health.Board
}
