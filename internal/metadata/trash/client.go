package trash

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/tagged"
	"gregor/internal/metadata"
	"gregor/internal/protocol/request"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// ErrUnsupported means that the broker or the controller does not support the trash.
var ErrUnsupported = errors.New("the broker or the active controller has no trash: it runs Apache Kafka")

const (
	timeout      = 30 * time.Second
	purgesAtOnce = 1000
)

// List returns the topics in the trash, sorted by name and then with the latest deletion first. It
// requires the permission Describe on the cluster.
func List(ctx context.Context, to kmsg.Requestor) ([]Topic, error) {
	list, err := ListWithRestored(ctx, to)
	return slices.DeleteFunc(list, func(t Topic) bool { return t.Restored }), err
}

// ListWithRestored is like List, but also returns restored topics whose partitions are still
// waiting for the results of transactions.
func ListWithRestored(ctx context.Context, to kmsg.Requestor) ([]Topic, error) {
	req := kmsg.NewPtrDescribeClusterRequest()
	req.UnknownTags.Set(trashTag, nil)
	resp, err := req.RequestWith(ctx, to)
	if err == nil {
		err = request.ErrorOf(resp.ErrorCode, resp.ErrorMessage)
	}
	if err != nil {
		return nil, err
	}
	text, found := tagged.Value(&resp.UnknownTags, trashTag)
	if !found {
		return nil, ErrUnsupported
	}
	var list []Topic
	if err := json.Unmarshal(text, &list); err != nil {
		return nil, fmt.Errorf("the broker's list of the trash cannot be read: %w", err)
	}
	return list, nil
}

// Request is the argument of Restore.
type Request struct {
	ID       metadata.UUID
	Name     string            // Name is the name of the topic after the restore.
	Settings map[string]string // Settings overrides settings that the topic had.
	// AcceptLoss allows the restore even if some partitions lack records (Topic.Incomplete) or have
	// transactions with unknown results (Topic.Undecided). Incomplete partitions get a leader only
	// through an unclean election.
	AcceptLoss bool
	// EndWait is for a topic that is already restored, but still waits to learn whether its open
	// transactions were committed. It makes the leaders abort those transactions. It requires
	// AcceptLoss.
	EndWait      bool
	ValidateOnly bool
}

// Restore restores a topic from the trash. Its partitions get leaders shortly afterwards; see
// AwaitLeaders. Restore requires the permission Alter on the cluster, and is safe to retry.
func Restore(ctx context.Context, to kmsg.Requestor, r Request) error {
	topic := request.NewTopic(r.Name, 0, -1, r.Settings)
	topic.UnknownTags.Set(trashTag, r.ID[:])
	if r.AcceptLoss {
		topic.UnknownTags.Set(acceptLossTag, nil)
	}
	if r.EndWait {
		topic.UnknownTags.Set(endWaitTag, nil)
	}
	req := request.NewCreateTopic(topic, timeout)
	req.ValidateOnly = r.ValidateOnly
	resp, err := req.RequestWith(ctx, to)
	switch {
	case err != nil && r.ValidateOnly:
		return err
	case err != nil:
		return unanswered(err)
	case len(resp.Topics) != 1:
		return fmt.Errorf("the answer has %d topics instead of one", len(resp.Topics))
	case resp.Topics[0].ErrorCode == kerr.RequestTimedOut.Code && !r.ValidateOnly:
		return unanswered(kerr.RequestTimedOut)
	case resp.Topics[0].ErrorCode == kerr.InvalidPartitions.Code:
		return ErrUnsupported
	}
	return request.ErrorOf(resp.Topics[0].ErrorCode, resp.Topics[0].ErrorMessage)
}

// unanswered wraps the error of a request that got no answer, but may still take effect.
func unanswered(err error) error {
	return fmt.Errorf("the controller has not answered, but may still make the change; list the trash to see whether it has: %w", err)
}

// Empty permanently removes topics from the trash. It requires the permission Alter on the cluster,
// and is safe to retry.
func Empty(ctx context.Context, to kmsg.Requestor, ids ...metadata.UUID) error {
	for some := range slices.Chunk(ids, purgesAtOnce) {
		req := &kmsg.DeleteTopicsRequest{TimeoutMillis: int32(timeout.Milliseconds())}
		req.Version = req.MaxVersion()
		for _, id := range some {
			// A controller that does not know trashTag would treat this as an ordinary DeleteTopics
			// request, and could delete a topic that has just been restored. So set both a name and
			// an id. That is invalid in Kafka, and makes that controller refuse the request.
			topic := kmsg.DeleteTopicsRequestTopic{Topic: new(""), TopicID: id}
			topic.UnknownTags.Set(trashTag, nil)
			req.Topics = append(req.Topics, topic)
		}
		resp, err := req.RequestWith(ctx, to)
		if err != nil {
			return unanswered(err)
		}
		for _, t := range resp.Topics {
			switch t.ErrorCode {
			case kerr.InvalidRequest.Code:
				return ErrUnsupported
			case kerr.RequestTimedOut.Code:
				return unanswered(kerr.RequestTimedOut)
			}
			if err := request.ErrorOf(t.ErrorCode, t.ErrorMessage); err != nil {
				return err
			}
		}
	}
	return nil
}
