package console

import (
	"context"
	"hash/crc32"
	"io"
	"os"
	"sync/atomic"
	"testing"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// jobs returns a batch of three records. The second value has only one byte, so ShortDeserializer
// rejects it.
func jobs() []byte {
	batch := kmsg.RecordBatch{Magic: 2, LastOffsetDelta: 2, NumRecords: 3, ProducerID: -1}
	for i, value := range []string{"aa", "b", "cc"} {
		r := kmsg.Record{OffsetDelta: int32(i), Value: []byte(value)}
		r.Length = int32(len(r.AppendTo(nil)) - 1)
		batch.Records = r.AppendTo(batch.Records)
	}
	raw := batch.AppendTo(nil)
	batch.Length, batch.CRC = int32(len(raw)-12), int32(crc32.Checksum(raw[21:], crc32.MakeTable(crc32.Castagnoli)))
	return batch.AppendTo(nil)
}

// answerShare is a fake broker for share consumers. It delivers the records of the topic "jobs" in
// the first fetch of a session, and passes each acknowledgement to note.
func answerShare(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
	id := tooltest.TopicID("jobs")
	acknowledged := func(first, last int64, types []int8) {
		for i := range int(last-first) + 1 {
			note("%v %d", kgo.AckStatus(types[i%len(types)]), first+int64(i))
		}
	}
	switch r := resp.(type) {
	case *kmsg.ShareGroupDescribeResponse:
		switch group := req.(*kmsg.ShareGroupDescribeRequest).GroupIDs[0]; group {
		case "other":
			r.Groups = []kmsg.ShareGroupDescribeResponseGroup{
				{GroupID: group, ErrorCode: kerr.GroupIDNotFound.Code, ErrorMessage: new("Group other is not a share group.")},
			}
		case "off":
			r.Groups = []kmsg.ShareGroupDescribeResponseGroup{{GroupID: group, ErrorCode: kerr.UnsupportedVersion.Code}}
		}
	case *kmsg.ShareGroupHeartbeatResponse:
		r.MemberEpoch, r.HeartbeatIntervalMillis = 1, 100
		r.Assignment = &kmsg.ShareGroupHeartbeatResponseAssignment{
			TopicPartitions: []kmsg.ShareGroupHeartbeatResponseAssignmentTopicPartition{{TopicID: id, Partitions: []int32{0}}},
		}
	case *kmsg.ShareFetchResponse:
		if fetch := req.(*kmsg.ShareFetchRequest); fetch.ShareSessionEpoch != 0 {
			for _, t := range fetch.Topics {
				for _, b := range t.Partitions[0].AcknowledgementBatches {
					acknowledged(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
				}
				r.Topics = append(r.Topics, kmsg.ShareFetchResponseTopic{
					TopicID: id, Partitions: []kmsg.ShareFetchResponseTopicPartition{kmsg.NewShareFetchResponseTopicPartition()},
				})
			}
			return
		}
		p := kmsg.NewShareFetchResponseTopicPartition()
		p.Records, p.AcquiredRecords = jobs(), []kmsg.ShareFetchResponseTopicPartitionAcquiredRecord{{LastOffset: 2, DeliveryCount: 4}}
		r.AcquisitionLockTimeoutMillis = 30_000
		r.Topics = []kmsg.ShareFetchResponseTopic{{TopicID: id, Partitions: []kmsg.ShareFetchResponseTopicPartition{p}}}
	case *kmsg.ShareAcknowledgeResponse:
		for _, t := range req.(*kmsg.ShareAcknowledgeRequest).Topics {
			for _, b := range t.Partitions[0].AcknowledgementBatches {
				acknowledged(b.FirstOffset, b.LastOffset, b.AcknowledgeTypes)
			}
			r.Topics = append(r.Topics, kmsg.ShareAcknowledgeResponseTopic{
				TopicID: id, Partitions: []kmsg.ShareAcknowledgeResponseTopicPartition{{}},
			})
		}
	}
}

const allJobs = "--topic jobs --timeout-ms 20000 --max-messages 3 "

func TestShareConsumerAcknowledgesAsItsOptionsSpecify(t *testing.T) {
	const shorts = allJobs + "--value-deserializer org.apache.kafka.common.serialization.ShortDeserializer "
	tooltest.RunCases(t, ShareConsumerCommand(), answerShare, []tooltest.Case{
		{Args: "--topic jobs --timeout-ms 20000 --max-messages 1 --property print.delivery=true",
			Out: "Delivery:4\taa\n", Changes: "accept 0; release 1; release 2"},
		{Args: allJobs + "--release", Out: "aa\nb\ncc\n", Changes: "release 0; release 1; release 2"},
		{Args: allJobs + "--reject", Out: "aa\nb\ncc\n", Changes: "reject 0; reject 1; reject 2"},
		{Args: shorts, Code: 1, Out: "24929\n", Err: "jobs-0 offset 1", Changes: "accept 0; release 1; release 2"},
		{Args: shorts + "--reject-message-on-error", Out: "24929\n25443\n", Changes: "accept 0; reject 1; accept 2"},
		{Args: allJobs + "--group other", Code: 1, Err: "Group other is not a share group"},
		{Args: allJobs + "--group off", Code: 1, Err: "do not support share groups"},
		{Args: allJobs + "--release --reject", Code: 1, Err: "At most one of"},
		{Args: allJobs + "--command-property auto.offset.reset=earliest", Code: 1, Err: "cannot be set when using a share group"},
		{Args: allJobs + "--command-property max.poll.records=0", Code: 1, Err: "1 or more"},
		{Args: "--group g", Code: 1, Err: "--topic is a required argument"},
	})
}

func shareConsumerWith(out io.Writer) tool.Command {
	return tool.Command{Run: func(ctx context.Context, args []string, streams tool.IO) int {
		streams.Out = out
		return ShareConsumerCommand().Exec(ctx, args, streams)
	}}
}

type closedOutput struct{}

func (closedOutput) Write([]byte) (int, error) { return 0, os.ErrClosed }

func TestShareConsumerReleasesWhatItCannotWrite(t *testing.T) {
	tooltest.RunCases(t, shareConsumerWith(closedOutput{}), answerShare,
		[]tooltest.Case{{Args: allJobs, Code: 1, Err: "Unable to write", Changes: "release 0; release 1; release 2"}})
}

// slowOutput is a slow io.Writer. It counts the fetches that reach the broker during its writes.
type slowOutput struct {
	fetches atomic.Int32
	ahead   int32
}

func (o *slowOutput) Write(p []byte) (int, error) {
	before := o.fetches.Load()
	time.Sleep(200 * time.Millisecond)
	o.ahead += o.fetches.Load() - before
	return len(p), nil
}

// The console share consumer must not prefetch while it prints records. One extra fetch is allowed,
// because the client library may start it just as the poll returns.
func TestShareConsumerDoesNotFetchWhileItWrites(t *testing.T) {
	out := new(slowOutput)
	counting := func(req kmsg.Request, resp kmsg.Response, note func(string, ...any)) {
		if req.Key() == kmsg.ShareFetch.Int16() {
			out.fetches.Add(1)
		}
		answerShare(req, resp, note)
	}
	tooltest.RunCases(t, shareConsumerWith(out), counting, []tooltest.Case{{Args: allJobs, Changes: "accept 0; accept 1; accept 2"}})
	if out.ahead > 1 {
		t.Errorf("%d fetches arrived while the records were written, want 1 at most", out.ahead)
	}
}
