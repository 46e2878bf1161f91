package store

import (
	"context"
	"errors"

	"gregor/internal/broker/sequencer"
	"gregor/internal/coordinator/group"
	"gregor/internal/protocol/request"
	"gregor/internal/storage/log"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Local implements [Broker] for the store's own broker. It calls the broker directly, because a
// single broker in a container often cannot connect to its own advertised address.
type Local struct {
	Replicas  *replica.Manager
	Groups    *group.Service
	Sequencer *sequencer.Sequencer
}

// ListOffset implements [Broker].
func (l Local) ListOffset(_ context.Context, of Leadership, timestamp int64) (int64, error) {
	partition, err := l.Replicas.PartitionByID(of.TopicID, 0)
	if err != nil {
		return 0, err
	}
	found, err := partition.ListOffset(timestamp, replica.ReadUncommitted, of.Epoch)
	if errors.Is(err, replica.ErrOffsetNotAvailable) {
		err = kerr.OffsetNotAvailable
	}
	return found.Offset, err
}

// Read implements [Broker].
func (l Local) Read(ctx context.Context, of Leadership, from Position) ([]byte, error) {
	partition, err := l.Replicas.PartitionByID(of.TopicID, 0)
	if err != nil {
		return nil, err
	}
	return replica.OnDisk(partition, func() ([]byte, error) { return readLocal(ctx, partition, of, from) })
}

func readLocal(ctx context.Context, partition *replica.Partition, of Leadership, from Position) ([]byte, error) {
	result, err := partition.ReadWaiting(ctx, replica.ReadOptions{
		Offset: from.Offset, LastFetchedEpoch: from.LastEpoch, LeaderEpoch: of.Epoch, MaxBytes: readBytes, AtLeastOne: true,
	})
	switch {
	case errors.Is(err, log.ErrOffsetOutOfRange):
		return nil, kerr.OffsetOutOfRange
	case err != nil:
		return nil, err
	case result.Diverging != nil:
		return nil, request.ErrDiverged
	}
	defer result.Slice.Close()
	return result.Slice.Bytes()
}

// Sequence implements [Broker].
func (l Local) Sequence(ctx context.Context, req *sequencer.Request) (*sequencer.Response, error) {
	return l.Sequencer.Serve(ctx, req), nil
}

// DescribeGroups implements [Broker].
func (l Local) DescribeGroups(ctx context.Context, req *kmsg.DescribeGroupsRequest) (*kmsg.DescribeGroupsResponse, error) {
	return request.Await(ctx, func(done func(*kmsg.DescribeGroupsResponse, error)) {
		l.Groups.DescribeGroups(group.Caller{}, req, func(resp *kmsg.DescribeGroupsResponse) { done(resp, nil) })
	})
}

// ListGroups implements [Broker].
func (l Local) ListGroups(ctx context.Context, req *kmsg.ListGroupsRequest) (*kmsg.ListGroupsResponse, error) {
	return request.Await(ctx, func(done func(*kmsg.ListGroupsResponse, error)) {
		l.Groups.ListGroups(group.Caller{}, req, func(resp *kmsg.ListGroupsResponse) { done(resp, nil) })
	})
}
