package console

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"

	"gregor/internal/cli/client"
	"gregor/internal/cli/process"
	"gregor/internal/cli/tool"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
)

func (f *shareFlags) run(ctx context.Context, io tool.IO) error {
	if err := f.check(); err != nil {
		return err
	}
	props, group, err := f.settings()
	if err != nil {
		return err
	}
	props["group.id"] = cmp.Or(group, shareConsumerName)
	props["client.id"] = cmp.Or(props["client.id"], shareConsumerName)
	c, err := f.newConsumer(ctx, io, props)
	if err != nil {
		return err
	}
	opts, err := client.ShareOptions(props)
	if err != nil {
		return err
	}
	s := &shareConsumer{c, f.acknowledgement()}
	c.shareGroup, c.print = props["group.id"], s.printAndAcknowledge
	opts = append(opts, kgo.ConsumeTopics(c.topic), kgo.ShareAckCallback(s.warnOfRefusals))
	if err := c.connect(f.connection.Bootstrap.Value(), props, opts); err != nil {
		return err
	}
	ctx, stop := process.EndWithInput(ctx, io)
	defer stop()
	return c.run(ctx)
}

// shareConsumer is a console consumer in a share group. It acknowledges each record instead of
// committing offsets.
type shareConsumer struct {
	*consoleConsumer
	printed kgo.AckStatus
}

// printAndAcknowledge prints the fetched records, and acknowledges each only after its output is
// written. It releases the remaining records for redelivery, so that none is lost.
func (s *shareConsumer) printAndAcknowledge(fetches kgo.Fetches, out *bufio.Writer) error {
	defer s.client.MarkAcks(kgo.AckRelease)
	if err := s.checkErrors(fetches); err != nil {
		return err
	}
	records := fetches.Records()
	var outcomes []kgo.AckStatus
	var failed error
	for i := 0; i < len(records) && failed == nil; i++ {
		switch err := s.format(out, records[i]); {
		case err == nil:
			outcomes = append(outcomes, s.printed)
		case out.Flush() != nil: // the output cannot be written, so the record is not at fault
			failed = err
		case s.skips(err):
			fmt.Fprintf(s.io.Err, "ERROR Error processing message, rejecting this message: %v\n", err)
			outcomes = append(outcomes, kgo.AckReject)
		default:
			failed = err
		}
	}
	if err := s.flush(out); err != nil {
		return err
	}
	for i, outcome := range outcomes {
		records[i].Ack(outcome)
	}
	return failed
}

func (s *shareConsumer) warnOfRefusals(_ *kgo.Client, results kgo.ShareAckResults) {
	for _, r := range results {
		if r.Err != nil {
			fmt.Fprintf(s.io.Err, "WARN Records of %s-%d could not be acknowledged, and may be delivered again: %s\n",
				r.Topic, r.Partition, whyNotAcknowledged(r.Err))
		}
	}
}

// whyNotAcknowledged explains a failed acknowledgement to the user. It rewords
// INVALID_SHARE_SESSION_EPOCH, which franz-go also returns when it has given up on a share session.
func whyNotAcknowledged(err error) string {
	if errors.Is(err, kerr.InvalidShareSessionEpoch) {
		return "the session with their broker has ended, for example because the broker did not answer in time."
	}
	return tool.KafkaMessage(err, nil)
}
