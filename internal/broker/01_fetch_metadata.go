package broker

import (
	"context"
	"errors"
	"time"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadataLogID is the topic id of every metadata log.
var metadataLogID = [16]byte{15: 1}

// maxMetadataFetch limits the bytes of records in a Fetch response for the metadata log. The first
// batch of a response may exceed the limit.
const maxMetadataFetch = 8 << 20

// Fetch on controller listeners: versions 4-18 (KIP-595, KIP-630 snapshots, KIP-853 directory ids).
// Observers use it to read the committed part of the metadata log from the active controller.
// Voters send it only if they run Apache Kafka; gregor's voters replicate with their own Raft
// messages.
func (l *ControllerListener) fetchMetadata(ctx context.Context, r *server.Request) {
	req := r.Park().(*kmsg.FetchRequest)
	r.FreeWork() // requests of other nodes are exempt from the request quota
	if code := l.checkMetadataFetch(req); code != 0 {
		resp := kmsg.NewPtrFetchResponse()
		resp.ErrorCode = code
		r.Reply(resp)
		return
	}
	if l.quorum.RunsApache(metadataReader(req)) {
		l.answerApacheVoter(ctx, r, req)
		return
	}
	listener := r.Conn.Listener()
	resp, wait := l.readMetadata(req, listener)
	if !wait || req.MaxWaitMillis <= 0 {
		r.Reply(resp)
		return
	}
	// Wait for the high watermark to advance. Do not compare it with the fetch offset, because an
	// Apache Kafka broker may already have records beyond the high watermark.
	above := resp.Topics[0].Partitions[0].HighWatermark
	if above < 0 {
		above = l.quorum.Status().Committed
	}
	started := l.server.Start(func() {
		ctx, cancel := context.WithTimeout(ctx, time.Duration(req.MaxWaitMillis)*time.Millisecond)
		defer cancel()
		if l.quorum.WaitCommitted(ctx, above) == nil {
			resp, _ = l.readMetadata(req, listener)
		}
		r.Reply(resp)
	})
	if !started {
		r.Reply(resp)
	}
}

// metadataReader returns the id of the node that sent the fetch, or -1 for a client.
func metadataReader(req *kmsg.FetchRequest) int32 {
	if req.Version >= 15 {
		return req.ReplicaState.ID
	}
	return req.ReplicaID
}

func (l *ControllerListener) checkMetadataFetch(req *kmsg.FetchRequest) int16 {
	switch {
	case req.ClusterID != nil && *req.ClusterID != l.clusterID:
		return kerr.InconsistentClusterID.Code
	case len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1:
		return kerr.InvalidRequest.Code
	}
	return 0
}

// readMetadata builds the response to a Fetch of the metadata log. The wait result is true if the
// response has nothing new for the sender, so that the request may wait for more records.
func (l *ControllerListener) readMetadata(req *kmsg.FetchRequest, listener string) (resp *kmsg.FetchResponse, wait bool) {
	topic := &req.Topics[0]
	requested := &topic.Partitions[0]
	resp = kmsg.NewPtrFetchResponse()
	p := kmsg.NewFetchResponseTopicPartition()
	p.Partition, p.HighWatermark, p.LastStableOffset, p.LogStartOffset = requested.Partition, -1, -1, -1
	p.RecordBatches = []byte{} // Apache Kafka fails if this field is null
	defer func() {
		answer := kmsg.NewFetchResponseTopic()
		answer.Topic, answer.TopicID = topic.Topic, topic.TopicID
		answer.Partitions = append(answer.Partitions, p)
		resp.Topics = append(resp.Topics, answer)
	}()
	if requested.Partition != 0 || req.Version < 13 && topic.Topic != ident.MetadataTopic ||
		req.Version >= 13 && topic.TopicID != metadataLogID {
		p.ErrorCode = kerr.UnknownTopicOrPartition.Code
		if req.Version >= 13 && topic.TopicID != metadataLogID {
			p.ErrorCode = kerr.UnknownTopicID.Code
		}
		return resp, false
	}
	s, replica := l.quorum.Status(), metadataReader(req)
	// A leader never fetches. So if this Fetch comes from the node that we believe to be the
	// leader, that node has restarted. Answer that there is no leader. If the response named the
	// sender as the leader, an Apache Kafka sender would shut down.
	//
	// The exception is a sender with our own node id, which is a misconfigured broker. Answer it
	// normally, so that it goes on to register, and is refused then.
	if s.Leader == replica && replica != l.nodeID {
		s.Leader = -1
	}
	p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = s.Leader, s.Epoch
	p.ErrorCode = l.checkMetadataLeader(s, requested.CurrentLeaderEpoch)
	if p.ErrorCode != 0 || requested.FetchOffset == 0 {
		l.addLeaderEndpoint(resp, s.Leader, listener)
	}
	if p.ErrorCode != 0 {
		return resp, false
	}
	from := journal.FetchPosition{Offset: requested.FetchOffset, LastEpoch: requested.LastFetchedEpoch}
	limit := min(max(req.MaxBytes, 1), maxMetadataFetch)
	if requested.PartitionMaxBytes > 0 { // Apache Kafka's nodes leave this limit at 0
		limit = min(limit, requested.PartitionMaxBytes)
	}
	read, err := l.quorum.ReadLog(from, int(limit))
	if err != nil {
		p.ErrorCode = metadataReadError(err)
		if p.ErrorCode == kerr.UnknownServerError.Code {
			l.failures.Note(health.MetadataFilesFailed, "reading the log", err.Error())
			l.log.Error("cannot read the metadata log for an observer", "offset", from.Offset, "error", err.Error())
		}
		return resp, false
	}
	if replica >= 0 && read.Diverging == nil {
		l.quorum.ObserverFetched(replica, requested.ReplicaDirectoryID, requested.FetchOffset, l.now().UnixMilli())
	}
	p.HighWatermark, p.LogStartOffset = read.HighWatermark, read.StartOffset
	switch {
	case read.Diverging != nil:
		p.DivergingEpoch.Epoch, p.DivergingEpoch.EndOffset = read.Diverging.Epoch, read.Diverging.Offset
	case read.Snapshot != nil:
		p.SnapshotID.Epoch, p.SnapshotID.EndOffset = read.Snapshot.Epoch, read.Snapshot.End
	default:
		if read.Records != nil {
			p.RecordBatches = read.Records
		}
		// Do not wait if the high watermark has advanced, even without new records (KIP-1166).
		return resp, len(read.Records) == 0 && read.HighWatermark <= requested.HighWatermark
	}
	return resp, false
}

// voterEndpoint returns the address of a voter for the given listener name.
func (l *ControllerListener) voterEndpoint(id int32, listener string) (journal.Endpoint, bool) {
	for _, v := range l.quorum.Voters() {
		if v.ID == id {
			return v.Endpoint(listener)
		}
	}
	return journal.Endpoint{}, false
}

// addLeaderEndpoint adds the leader's address to a response. An Apache Kafka node shuts down if a
// response names a leader whose address it does not know.
func (l *ControllerListener) addLeaderEndpoint(resp *kmsg.FetchResponse, leader int32, listener string) {
	if at, ok := l.voterEndpoint(leader, listener); ok {
		n := kmsg.NewFetchResponseBroker()
		n.NodeID, n.Host, n.Port = leader, at.Host, int32(at.Port)
		resp.Brokers = append(resp.Brokers, n)
	}
}

// checkMetadataLeader returns an error if this node is not the leader, or if the reader has another
// leader epoch (KIP-595).
func (l *ControllerListener) checkMetadataLeader(s journal.Status, epoch int32) int16 {
	switch {
	case epoch >= 0 && epoch < s.Epoch:
		return kerr.FencedLeaderEpoch.Code
	case epoch > s.Epoch:
		return kerr.UnknownLeaderEpoch.Code
	case s.Leader != l.nodeID:
		return kerr.NotLeaderForPartition.Code
	}
	return 0
}

func metadataReadError(err error) int16 {
	switch {
	case errors.Is(err, journal.ErrOffsetOutOfRange):
		return kerr.OffsetOutOfRange.Code
	case errors.Is(err, journal.ErrSnapshotNotFound):
		return kerr.SnapshotNotFound.Code
	case errors.Is(err, journal.ErrPositionOutOfRange):
		return kerr.PositionOutOfRange.Code
	case errors.Is(err, journal.ErrClosed), errors.Is(err, journal.ErrNotLeader):
		return kerr.NotLeaderForPartition.Code
	}
	return kerr.UnknownServerError.Code
}
