package broker

import (
	"context"
	"errors"
	"path/filepath"
	"strings"

	"gregor/internal/metadata"
	"gregor/internal/network/server"
	"gregor/internal/protocol/ident"
	"gregor/internal/storage/log/logdirs"
	"gregor/internal/storage/log/logio"
	"gregor/internal/storage/replica"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterReplicaLogDirs: versions 0-2 (KIP-113). It starts to move replicas of this broker to other
// log directories, and does not wait for the moves to finish. DescribeLogDirs shows the progress. A
// replica that does not exist here yet gets REPLICA_NOT_AVAILABLE, and is later created in the
// requested directory.
func (b *Broker) alterReplicaLogDirs(_ context.Context, r *server.Request) {
	req := r.Body.(*kmsg.AlterReplicaLogDirsRequest)
	resp := kmsg.NewPtrAlterReplicaLogDirsResponse()
	at := map[string]int{}
	var moves replicaMoves
	for _, d := range req.Dirs {
		dir, err := b.logDir(d.Dir)
		for _, t := range d.Topics {
			i, ok := at[t.Topic]
			if !ok {
				i = len(resp.Topics)
				at[t.Topic] = i
				topic := kmsg.NewAlterReplicaLogDirsResponseTopic()
				topic.Topic = t.Topic
				resp.Topics = append(resp.Topics, topic)
			}
			for _, index := range t.Partitions {
				p := kmsg.NewAlterReplicaLogDirsResponseTopicPartition()
				p.Partition = index
				if err != nil {
					p.ErrorCode = err.Code
				} else {
					j := len(resp.Topics[i].Partitions)
					moves.add(ident.TopicPartition{Topic: t.Topic, Partition: index}, func() {
						resp.Topics[i].Partitions[j].ErrorCode = b.moveReplica(t.Topic, index, dir)
					})
				}
				resp.Topics[i].Partitions = append(resp.Topics[i].Partitions, p)
			}
		}
	}
	moves.run(b.dirs.SideBySide())
	r.Reply(resp)
}

// replicaMoves collects the entries of a request by partition. An entry that cancels an earlier
// move waits for syncs, so different partitions are handled side by side.
type replicaMoves struct {
	index   map[ident.TopicPartition]int
	entries [][]func()
}

func (m *replicaMoves) add(name ident.TopicPartition, entry func()) {
	if m.index == nil {
		m.index = map[ident.TopicPartition]int{}
	}
	i, found := m.index[name]
	if !found {
		i = len(m.entries)
		m.index[name] = i
		m.entries = append(m.entries, nil)
	}
	m.entries[i] = append(m.entries[i], entry)
}

// run handles the entries of each partition in the order of the request.
func (m *replicaMoves) run(width int) {
	logio.Parallel(len(m.entries), width, func(i int) {
		for _, entry := range m.entries[i] {
			entry()
		}
	})
}

// logDir returns the log directory with the given path, which must be absolute. It returns an error
// if the directory is unknown, offline or cordoned.
func (b *Broker) logDir(path string) (logdirs.Dir, *kerr.Error) {
	for _, d := range b.dirs.Dirs() {
		if abs, err := filepath.Abs(d.Path); err == nil && abs == filepath.Clean(path) {
			if d.Err != nil {
				return d, kerr.KafkaStorageError
			}
			if d.Cordoned {
				return d, kerr.InvalidReplicaAssignment
			}
			return d, nil
		}
	}
	return logdirs.Dir{}, kerr.LogDirNotFound
}

func (b *Broker) moveReplica(topic string, partition int32, dir logdirs.Dir) int16 {
	if topic == ident.MetadataTopic || partition < 0 {
		return kerr.UnknownTopicOrPartition.Code
	}
	err := b.replicas.MoveReplica(strings.Clone(topic), partition, metadata.UUID(dir.ID))
	switch {
	case err == nil:
		return 0
	case errors.Is(err, replica.ErrReplicaNotHere) && b.image().Partition(topic, partition) == nil:
		return kerr.UnknownTopicOrPartition.Code
	case errors.Is(err, replica.ErrReplicaNotHere):
		return kerr.ReplicaNotAvailable.Code
	}
	code := errorCode(err)
	if code == kerr.UnknownServerError.Code {
		b.log.Error("request failed", "request", "AlterReplicaLogDirs", "topic", topic, "partition", partition, "error", err.Error())
	}
	return code
}
