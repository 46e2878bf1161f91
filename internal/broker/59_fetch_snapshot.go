package broker

import (
	"context"

	"gregor/internal/base/health"
	"gregor/internal/controller/journal"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// maxSnapshotChunk limits the bytes of a snapshot in one response.
const maxSnapshotChunk = 1 << 20

// FetchSnapshot: versions 0-1, on controller listeners (KIP-630). A reader whose position is before
// the start of the metadata log reads a snapshot in chunks.
func (l *ControllerListener) fetchSnapshot(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.FetchSnapshotRequest)
	resp := kmsg.NewPtrFetchSnapshotResponse()
	switch {
	case req.ClusterID != nil && *req.ClusterID != l.clusterID:
		resp.ErrorCode = kerr.InconsistentClusterID.Code
	case len(req.Topics) != 1 || len(req.Topics[0].Partitions) != 1:
		resp.ErrorCode = kerr.InvalidRequest.Code
	default:
		t := kmsg.NewFetchSnapshotResponseTopic()
		t.Topic = req.Topics[0].Topic
		t.Partitions = append(t.Partitions, l.readSnapshot(req, resp, r.Conn.Listener()))
		resp.Topics = append(resp.Topics, t)
	}
	r.Reply(resp)
}

func (l *ControllerListener) readSnapshot(
	req *kmsg.FetchSnapshotRequest, resp *kmsg.FetchSnapshotResponse, listener string,
) kmsg.FetchSnapshotResponseTopicPartition {
	requested := &req.Topics[0].Partitions[0]
	p := kmsg.NewFetchSnapshotResponseTopicPartition()
	p.Partition, p.Bytes = requested.Partition, []byte{}
	p.SnapshotID.EndOffset, p.SnapshotID.Epoch = requested.SnapshotID.EndOffset, requested.SnapshotID.Epoch
	if requested.Partition != 0 || req.Topics[0].Topic != ident.MetadataTopic {
		p.ErrorCode = kerr.UnknownTopicOrPartition.Code
		return p
	}
	s := l.quorum.Status()
	// Apache Kafka ignores a response without the leader epoch
	p.CurrentLeader.LeaderID, p.CurrentLeader.LeaderEpoch = s.Leader, s.Epoch
	p.ErrorCode = l.checkMetadataLeader(s, requested.CurrentLeaderEpoch)
	if p.ErrorCode != 0 {
		if at, ok := l.voterEndpoint(s.Leader, listener); ok {
			n := kmsg.NewFetchSnapshotResponseNodeEndpoint()
			n.NodeID, n.Host, n.Port = s.Leader, at.Host, at.Port
			resp.NodeEndpoints = append(resp.NodeEndpoints, n)
		}
		return p
	}
	if requested.Position < 0 {
		p.ErrorCode = kerr.PositionOutOfRange.Code
		return p
	}
	id := journal.SnapshotID{End: requested.SnapshotID.EndOffset, Epoch: requested.SnapshotID.Epoch}
	data, size, err := l.quorum.ReadSnapshot(id, requested.Position, int(min(max(req.MaxBytes, 1), maxSnapshotChunk)))
	if err != nil {
		p.ErrorCode = metadataReadError(err)
		if p.ErrorCode == kerr.UnknownServerError.Code {
			l.failures.Note(health.MetadataFilesFailed, "reading a snapshot", err.Error())
			l.log.Error("cannot read a metadata snapshot", "end_offset", id.End, "epoch", id.Epoch, "error", err.Error())
		}
		return p
	}
	p.Position, p.Size, p.Bytes = requested.Position, size, data
	return p
}
