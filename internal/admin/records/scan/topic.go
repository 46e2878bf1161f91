package scan

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

var (
	// ErrStop is returned by a visitor to end a scan after the current record.
	ErrStop = errors.New("the scan is stopped")
	// ErrDeleted means that retention or a user has deleted records before the scan reached them.
	ErrDeleted = errors.New("were deleted before they could be read")

	errNoLeader = request.Transient(errors.New("no broker leads the partition; gregor doctor shows why"))
)

// Denied adds the missing permission to an authorization error, and returns others unchanged.
func Denied(err error, operation, topic string) error {
	// InitProducerId answers with the cluster's error if the user may write to no topic.
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return fmt.Errorf("the user needs the permission %s on topic %s: %w", operation, topic, err)
	}
	return err
}

// Cluster sends requests to any broker, or to a certain one.
type Cluster interface {
	kmsg.Requestor
	At(broker int32) kmsg.Requestor
}

type clientCluster struct{ *kgo.Client }

func (c clientCluster) At(broker int32) kmsg.Requestor { return c.Broker(int(broker)) }

// Through returns the Cluster that a client is connected to.
func Through(client *kgo.Client) Cluster { return clientCluster{client} }

// Options adjust the scans of a topic. All fields are optional.
type Options struct {
	// Uncommitted includes the records of aborted and open transactions.
	Uncommitted bool
	// Keep chooses records by their timestamps before the merge. See [Selection.Includes].
	Keep func(timestampMs int64) bool
	// ReadAhead fetches the next committed records while the visitor works.
	ReadAhead bool
	// Patience is how long a scan waits for a leader that fails. The default is 30 s.
	Patience time.Duration
	// MemoryBytes is about how much a scan holds beside its current batch. The default is 32 MiB.
	MemoryBytes int
	// MaxBatchBytes limits the size of a batch after decompression. The default is 1 GiB.
	MaxBatchBytes int64
	// Pace is told the size of each response, and of each batch that is decompressed. It may sleep,
	// and its error ends the scan.
	Pace func(ctx context.Context, bytes int) error
	// Progress is told how many more offsets the scan has passed.
	Progress func(offsets int64)
	// Skip is told of batches and partitions that cannot be read, and of [ErrDeleted]. The scan
	// continues without those records. If Skip is nil, the scan ends with the error.
	Skip func(error)
	// Waiting is told why records are late that the scan will still read.
	Waiting func(error)
}

// Topic is a topic that is open for scans.
type Topic struct {
	*Leaders
	cluster Cluster
	options Options
	opened  time.Time
	quota   quota
}

// Open looks up a topic and its leaders.
func Open(ctx context.Context, cluster Cluster, name string, o Options) (*Topic, error) {
	o.Patience = cmp.Or(o.Patience, 30*time.Second)
	o.MemoryBytes = cmp.Or(o.MemoryBytes, 32<<20)
	o.MaxBatchBytes = cmp.Or(o.MaxBatchBytes, 1<<30)
	if o.Waiting == nil {
		o.Waiting = func(error) {}
	}
	t := &Topic{Leaders: NewLeaders(name), cluster: cluster, options: o, opened: time.Now()}
	t.quota = quota{mutedUntil: map[int32]time.Time{}, report: o.Waiting}
	err := request.Retry(ctx, o.Patience, func() error { return t.LookUp(ctx, cluster) })
	if err != nil {
		return nil, err
	}
	return t, nil
}

// Partitions returns the number of partitions.
func (t *Topic) Partitions() int { return len(t.leaders) }

// absenceTime is how long a topic must be missing before it counts as deleted. Apache Kafka on
// ZooKeeper learns of the brokers a moment before it learns of the topics.
const absenceTime = 5 * time.Second

// refresh looks the leaders up again. If no broker answers, the known leaders stay.
func (t *Topic) refresh(ctx context.Context) error { return t.refreshWith(ctx, t.options.Patience) }

// refreshWith is like refresh, but with another timeout for each request. A deadline of ctx cannot
// serve for that, because a deleted topic is only recognized after the whole absenceTime.
func (t *Topic) refreshWith(ctx context.Context, timeout time.Duration) error {
	var err error
	_ = request.Retry(ctx, absenceTime, func() error {
		err = t.LookUp(ctx, request.WithTimeout(t.cluster, timeout))
		if IsMissing(err) {
			return request.Transient(err)
		}
		return nil
	})
	if request.IsTransient(err) || ctx.Err() != nil {
		return ctx.Err()
	}
	return err
}

// leaderError means that a leader has not answered at all, which concerns all of its partitions.
type leaderError struct{ error }

func (e leaderError) Unwrap() error { return e.error }

// at returns a requestor for a leader, which may be -1. All its errors are transient leaderErrors.
func (t *Topic) at(leader int32) kmsg.Requestor {
	timeout := t.options.Patience + fetchWait
	return request.Func(func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		if leader < 0 {
			return nil, leaderError{errNoLeader}
		}
		resp, err := request.WithTimeout(t.cluster.At(leader), timeout).Request(ctx, req)
		if err != nil {
			return nil, leaderError{fmt.Errorf("the leader, broker %d, does not answer: %w", leader, err)}
		}
		return resp, nil
	})
}

// skip reports records that cannot be read. It returns nil if the scan may go on without them.
func (t *Topic) skip(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case t.options.Skip == nil || errors.Is(err, ErrNoTopic) || errors.Is(err, kerr.TopicAuthorizationFailed):
		return err
	}
	t.options.Skip(err)
	return nil
}

func (t *Topic) pace(ctx context.Context, bytes int) error {
	if t.options.Pace == nil || ctx.Err() != nil {
		return ctx.Err()
	}
	return t.options.Pace(ctx, bytes)
}
