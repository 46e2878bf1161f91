package broker

import (
	"context"
	"slices"
	"strings"

	"gregor/internal/metadata/trash"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/logdirs"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// DescribeLogDirs: versions 0-5 (KIP-113 with future logs, KIP-784 error code, KIP-827 volume
// sizes, KIP-1066 cordoned directories).
func (b *Broker) describeLogDirs(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.DescribeLogDirsRequest)
	resp := kmsg.NewPtrDescribeLogDirsResponse()
	requested := map[ident.TopicPartition]bool{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			requested[ident.TopicPartition{Topic: t.Topic, Partition: p}] = true
		}
	}
	logs := map[[16]byte]map[string][]kmsg.DescribeLogDirsResponseDirTopicPartition{}
	add := func(l *log.Log, lag int64, future bool) {
		if req.Topics != nil && !requested[ident.TopicPartition{Topic: l.Topic(), Partition: l.Partition()}] {
			return
		}
		dir := b.dirs.DirOf(l)
		if logs[dir] == nil {
			logs[dir] = map[string][]kmsg.DescribeLogDirsResponseDirTopicPartition{}
		}
		p := kmsg.NewDescribeLogDirsResponseDirTopicPartition()
		p.Partition, p.Size, p.OffsetLag, p.IsFuture = l.Partition(), l.Size(), max(lag, 0), future
		logs[dir][l.Topic()] = append(logs[dir][l.Topic()], p)
	}
	current := b.dirs.All()
	if req.Topics != nil {
		current = slices.Values(b.logsOf(requested))
	}
	for l := range current {
		add(l, l.HighWatermark()-l.EndOffset(), false)
	}
	for _, f := range b.dirs.Futures() { // replicas that are being copied to another directory
		if l := b.dirs.Get(f.Topic(), f.Partition()); l != nil {
			add(f, l.EndOffset()-f.EndOffset(), true)
		}
	}
	for _, d := range b.dirs.Dirs() {
		dir := describeDir(d, logs[d.ID])
		trash.PutLogs(req, &dir, b.dirs.StraysIn(d.Path))
		resp.Dirs = append(resp.Dirs, dir)
	}
	if b.tellSettings != nil {
		b.tellSettings(&req.UnknownTags, &resp.UnknownTags)
	}
	r.Reply(resp)
}

// logsOf returns the logs that this broker stores for the given partitions.
func (b *Broker) logsOf(partitions map[ident.TopicPartition]bool) (logs []*log.Log) {
	for p := range partitions {
		if l := b.dirs.Get(p.Topic, p.Partition); l != nil {
			logs = append(logs, l)
		}
	}
	return logs
}

func describeDir(d logdirs.Dir, topics map[string][]kmsg.DescribeLogDirsResponseDirTopicPartition) kmsg.DescribeLogDirsResponseDir {
	m := kmsg.NewDescribeLogDirsResponseDir()
	m.Dir, m.TotalBytes, m.UsableBytes, m.IsCordoned = d.Path, d.Total, d.Free, d.Cordoned
	if d.Err != nil || d.Hung {
		m.ErrorCode = kerr.KafkaStorageError.Code
		return m
	}
	for name, partitions := range topics {
		t := kmsg.NewDescribeLogDirsResponseDirTopic()
		slices.SortFunc(partitions, func(a, b kmsg.DescribeLogDirsResponseDirTopicPartition) int {
			return int(a.Partition) - int(b.Partition)
		})
		t.Topic, t.Partitions = name, partitions
		m.Topics = append(m.Topics, t)
	}
	slices.SortFunc(m.Topics, func(a, b kmsg.DescribeLogDirsResponseDirTopic) int { return strings.Compare(a.Topic, b.Topic) })
	return m
}
