package trash

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"

	"gregor/internal/base/tagged"
	"gregor/internal/metadata"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// logsTag asks DescribeLogDirs for the logs that can come back. Each directory of the response has them as topic ids and partitions.
const logsTag = 26541

const logBytes = 16 + 4

// Log names a log that a broker keeps although it has no such replica.
type Log struct {
	Topic     metadata.UUID
	Partition int32
}

// PutLogs adds logs to a directory of the response, if the request is one of [LogsIn].
func PutLogs(req *kmsg.DescribeLogDirsRequest, dir *kmsg.DescribeLogDirsResponseDir, logs iter.Seq2[[16]byte, int32]) {
	if !tagged.Has(&req.UnknownTags, logsTag) {
		return
	}
	var value []byte
	for topic, partition := range logs {
		value = binary.BigEndian.AppendUint32(append(value, topic[:]...), uint32(partition))
	}
	dir.UnknownTags.Set(logsTag, value)
}

// LogsIn returns the logs in a broker's directory that can come back, which include those of the trash.
func LogsIn(ctx context.Context, broker kmsg.Requestor, path string) (map[Log]bool, error) {
	req := kmsg.NewPtrDescribeLogDirsRequest()
	req.UnknownTags.Set(logsTag, nil)
	resp, err := req.RequestWith(ctx, broker)
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, err
	}
	for _, dir := range resp.Dirs {
		value, tells := tagged.Value(&dir.UnknownTags, logsTag)
		if dir.Dir != path || !tells {
			continue
		}
		logs := map[Log]bool{}
		for ; len(value) >= logBytes; value = value[logBytes:] {
			logs[Log{metadata.UUID(value), int32(binary.BigEndian.Uint32(value[16:]))}] = true
		}
		return logs, nil
	}
	return nil, fmt.Errorf("the broker does not tell which deleted topics are in %s", path)
}
