package trash

import (
	"context"
	"encoding/binary"
	"fmt"
	"iter"

	"gregor/internal/base/tagged"
	"gregor/internal/protocol/ident"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// logsTag is a tagged field of DescribeLogDirs. In a request, it asks for the logs that the broker
// can restore, such as those of topics in the trash. In the response, it lists each directory's
// logs as pairs of topic id and partition.
const logsTag = 26541

const logBytes = 16 + 4

// PutLogs lists the logs that a broker can restore in a tagged field of dir, an entry of its
// DescribeLogDirs response. It does nothing unless the request asks for the list, as [LogsIn] does.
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

// LogsIn asks a broker for the restorable logs in one of its directories, including the logs of
// topics in the trash.
func LogsIn(ctx context.Context, broker kmsg.Requestor, path string) (map[ident.TopicIDPartition]bool, error) {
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
		logs := map[ident.TopicIDPartition]bool{}
		for ; len(value) >= logBytes; value = value[logBytes:] {
			logs[ident.TopicIDPartition{TopicID: ident.UUID(value), Partition: int32(binary.BigEndian.Uint32(value[16:]))}] = true
		}
		return logs, nil
	}
	return nil, fmt.Errorf("the broker does not tell which deleted topics are in %s", path)
}
