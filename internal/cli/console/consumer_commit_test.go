package console

import (
	"context"
	"io"
	"strings"
	"testing"

	"gregor"
	"gregor/internal/cli/tool"
	"gregor/internal/cli/tooltest"
	"gregor/test/kit"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// The consumer's output pipe can be closed, for example when Ctrl-C ends the program that reads it.
// The consumer must not commit the offsets of records that it could not print.
func TestRecordsThatCannotBeWrittenAreNotCommitted(t *testing.T) {
	b, err := gregor.Start(t.Context(), gregor.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer b.Close()
	topic := []string{"--bootstrap-server", b.Addr(), "--topic", "t"}
	if code, _, errs := tooltest.Run(t, ProducerCommand(), "a\nb\nc\n", topic...); code != 0 {
		t.Fatal(errs)
	}
	args := append(topic, "--group", "g", "--from-beginning", "--max-messages", "1")
	reader, pipe := io.Pipe()
	reader.Close()
	ConsumerCommand().Exec(t.Context(), args, tool.IO{Out: pipe, Err: io.Discard})
	for _, want := range []string{"a\n", "b\n"} {
		if _, out, errs := tooltest.Run(t, ConsumerCommand(), "", args...); out != want {
			t.Fatalf("the group goes on with %q, want %q\n%s", out, want, errs)
		}
	}
}

func TestRefusedCommitIsReportedAndRepeated(t *testing.T) {
	ctx, interrupt := context.WithCancel(kit.Context(t))
	defer interrupt()
	id := tooltest.TopicID("t")
	commits := 0
	addr := tooltest.Broker(t, func(_ kmsg.Request, resp kmsg.Response) {
		switch r := resp.(type) {
		case *kmsg.ConsumerGroupHeartbeatResponse:
			r.MemberEpoch = 1
			r.HeartbeatIntervalMillis = 100
			r.Assignment = &kmsg.ConsumerGroupHeartbeatResponseAssignment{
				Topics: []kmsg.ConsumerGroupHeartbeatResponseAssignmentTopic{{TopicID: id, Partitions: []int32{0}}},
			}
		case *kmsg.OffsetFetchResponse:
			none := kmsg.OffsetFetchResponseGroupTopic{
				Topic: "t", TopicID: id, Partitions: []kmsg.OffsetFetchResponseGroupTopicPartition{{Offset: -1}},
			}
			r.Groups = []kmsg.OffsetFetchResponseGroup{{Group: "g", Topics: []kmsg.OffsetFetchResponseGroupTopic{none}}}
		case *kmsg.OffsetCommitResponse:
			refused := []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: kerr.RebalanceInProgress.Code}}
			r.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "t", TopicID: id, Partitions: refused}}
			commits++
			if commits == 2 {
				interrupt()
			}
		}
	})
	const options = " --topic t --group g --command-property group.protocol=consumer --command-property auto.commit.interval.ms=100"
	var errs kit.Buffer
	ConsumerCommand().Exec(ctx, strings.Fields("--bootstrap-server "+addr+options), tool.IO{Out: io.Discard, Err: &errs})
	if want := "could not be committed: The group is rebalancing"; strings.Count(errs.String(), want) < 2 {
		t.Errorf("got\n%s\nwant at least twice %q", errs.String(), want)
	}
}
