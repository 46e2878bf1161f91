package replica

import (
	"errors"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// This file lets a simulation run a Manager without goroutines and connections (see
// Options.Inline). The simulation collects the fetch requests of one Manager, passes them to other
// Managers, and hands the responses back. When the simulation calls Tick, the Manager sends its ISR
// changes through Options.Alter.

// Remotes lists the brokers that this one fetches from, or has fetched from.
func (m *Manager) Remotes() []int32 { return m.fetchers.Leaders() }

// NextFetch returns this follower's next request to the given broker, or nil if it has nothing to
// send. The caller must pass the responses to TakeFetched in the order of the requests.
func (m *Manager) NextFetch(broker int32) kmsg.Request {
	machine := m.fetchers.Machine(broker)
	if machine == nil || !machine.HasWork() {
		return nil
	}
	return machine.Next(m.now())
}

// TakeFetched handles the response to this follower's oldest unanswered request to the given
// broker. If it returns an error, the caller must call FetchBroken.
func (m *Manager) TakeFetched(broker int32, resp kmsg.Response) error {
	machine := m.fetchers.Machine(broker)
	if machine == nil {
		return errProtocol
	}
	return machine.Received(resp, m.now())
}

// FetchBroken simulates the loss of the connection to a broker. Requests in flight get no response.
func (m *Manager) FetchBroken(broker int32) {
	if machine := m.fetchers.Machine(broker); machine != nil {
		machine.ConnectionLost()
	}
}

// Serve answers a follower's Fetch, ListOffsets or OffsetForLeaderEpoch request in a simulation. It
// supports neither fetch sessions nor long polls. Fetched records are copied into the response.
func (m *Manager) Serve(req kmsg.Request) kmsg.Response {
	switch r := req.(type) {
	case *kmsg.FetchRequest:
		return m.serveFetch(r, func(s log.Slice) ([]byte, error) {
			defer s.Close()
			return s.Bytes()
		})
	case *kmsg.ListOffsetsRequest:
		return m.serveListOffsets(r)
	case *kmsg.OffsetForLeaderEpochRequest:
		return m.serveEpochs(r)
	}
	return nil
}

// serveFetch answers a Fetch request. The take function converts each partition's log.Slice to
// bytes, and must close the slice.
func (m *Manager) serveFetch(req *kmsg.FetchRequest, take func(log.Slice) ([]byte, error)) *kmsg.FetchResponse {
	resp := req.ResponseKind().(*kmsg.FetchResponse)
	left := int(req.MaxBytes)
	for i := range req.Topics {
		t := kmsg.NewFetchResponseTopic()
		t.Topic, t.TopicID = req.Topics[i].Topic, req.Topics[i].TopicID
		for j := range req.Topics[i].Partitions {
			in := &req.Topics[i].Partitions[j]
			out := kmsg.NewFetchResponseTopicPartition()
			out.Partition = in.Partition
			out.DivergingEpoch = kmsg.NewFetchResponseTopicPartitionDivergingEpoch()
			err := m.servePartition(req, t.TopicID, in, &out, left, take)
			out.ErrorCode = servedCode(err)
			left -= len(out.RecordBatches)
			t.Partitions = append(t.Partitions, out)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func (m *Manager) servePartition(
	req *kmsg.FetchRequest, topic metadata.UUID, in *kmsg.FetchRequestTopicPartition,
	out *kmsg.FetchResponseTopicPartition, left int, take func(log.Slice) ([]byte, error),
) error {
	p, err := m.PartitionByID(topic, in.Partition)
	if err != nil {
		return err
	}
	res, err := p.Read(ReadOptions{
		Offset: in.FetchOffset, MaxBytes: min(int(in.PartitionMaxBytes), left), AtLeastOne: left > 0,
		LeaderEpoch: in.CurrentLeaderEpoch, LastFetchedEpoch: in.LastFetchedEpoch,
		Replica: &ReplicaRead{
			ID:             req.ReplicaState.ID,
			BrokerEpoch:    req.ReplicaState.Epoch,
			LogStartOffset: in.LogStartOffset,
			Dir:            in.ReplicaDirectoryID,
		},
	})
	if err != nil {
		return err
	}
	out.HighWatermark, out.LastStableOffset, out.LogStartOffset = res.HighWatermark, res.LastStableOffset, res.LogStartOffset
	if res.Diverging != nil {
		out.DivergingEpoch.Epoch, out.DivergingEpoch.EndOffset = res.Diverging.Epoch, res.Diverging.EndOffset
	}
	if res.Slice.Len() > 0 {
		out.RecordBatches, err = take(res.Slice)
	}
	return err
}

func (m *Manager) serveListOffsets(req *kmsg.ListOffsetsRequest) *kmsg.ListOffsetsResponse {
	resp := req.ResponseKind().(*kmsg.ListOffsetsResponse)
	for i := range req.Topics {
		t := kmsg.NewListOffsetsResponseTopic()
		t.Topic = req.Topics[i].Topic
		for _, in := range req.Topics[i].Partitions {
			out := kmsg.NewListOffsetsResponseTopicPartition()
			out.Partition = in.Partition
			p, err := m.Partition(t.Topic, in.Partition)
			if err == nil {
				var found OffsetInfo
				found, err = p.ListOffset(in.Timestamp, ReadAll, in.CurrentLeaderEpoch)
				out.Offset, out.Timestamp, out.LeaderEpoch = found.Offset, found.Timestamp, found.LeaderEpoch
			}
			out.ErrorCode = servedCode(err)
			t.Partitions = append(t.Partitions, out)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

func (m *Manager) serveEpochs(req *kmsg.OffsetForLeaderEpochRequest) *kmsg.OffsetForLeaderEpochResponse {
	resp := req.ResponseKind().(*kmsg.OffsetForLeaderEpochResponse)
	for i := range req.Topics {
		t := kmsg.NewOffsetForLeaderEpochResponseTopic()
		t.Topic = req.Topics[i].Topic
		for _, in := range req.Topics[i].Partitions {
			out := kmsg.NewOffsetForLeaderEpochResponseTopicPartition()
			out.Partition = in.Partition
			p, err := m.Partition(t.Topic, in.Partition)
			if err == nil {
				var found EpochEnd
				found, err = p.EndOffsetForEpoch(in.LeaderEpoch, in.CurrentLeaderEpoch)
				out.LeaderEpoch = found.Epoch
				out.EndOffset = found.EndOffset
			}
			out.ErrorCode = servedCode(err)
			t.Partitions = append(t.Partitions, out)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// servedCode maps an error to Kafka's error code, as package broker does for real requests.
func servedCode(err error) int16 {
	if err == nil {
		return 0
	}
	for _, e := range []struct {
		err  error
		code *kerr.Error
	}{
		{ErrUnknownPartition, kerr.UnknownTopicOrPartition},
		{ErrUnknownTopicID, kerr.UnknownTopicID},
		{ErrNotLeader, kerr.NotLeaderForPartition},
		{ErrFencedEpoch, kerr.FencedLeaderEpoch},
		{ErrUnknownEpoch, kerr.UnknownLeaderEpoch},
		{ErrStorage, kerr.KafkaStorageError},
		{ErrOffsetNotAvailable, kerr.OffsetNotAvailable},
		{ErrMovedToTier, kerr.OffsetMovedToTieredStorage},
		{log.ErrOffsetOutOfRange, kerr.OffsetOutOfRange},
		{log.ErrDirOffline, kerr.KafkaStorageError},
		{log.ErrDamaged, kerr.KafkaStorageError},
	} {
		if errors.Is(err, e.err) {
			return e.code.Code
		}
	}
	return kerr.UnknownServerError.Code
}
