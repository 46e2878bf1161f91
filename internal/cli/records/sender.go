package records

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/admin/records/scan"
	"gregor/internal/admin/records/write"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/protocol/record"
)

// sender writes lines to their topic.
type sender struct {
	writer      *write.Writer
	partitioner *partitioner
	packer      *write.Packer
	codec       record.Codec
	window      *write.Window // window gets the batches of the packer.
}

func newSender(ctx context.Context, io tool.IO, cluster scan.Cluster, props map[string]string, topic topicFacts) (*sender, error) {
	patience, err := patienceOf(props)
	if err != nil {
		return nil, err
	}
	compression := cmp.Or(strings.TrimSpace(props["compression.type"]), "none")
	s := &sender{partitioner: newPartitioner()}
	s.codec, err = record.ParseCodec(compression)
	if err != nil {
		return nil, client.BadValue("compression.type", compression, "none, gzip, snappy, lz4, zstd")
	}
	s.writer, err = write.Open(ctx, cluster, topic.name, write.Options{
		Patience: patience,
		Warn:     func(text string) { fmt.Fprintln(io.Err, "WARN", text) },
	})
	if err != nil {
		return nil, err
	}
	s.packer = s.writer.NewPacker(write.Format{MaxBatchBytes: int64(topic.maxBatchBytes)}, func(partition int32, b record.Batch) error {
		s.window.Add(partition, b)
		return nil
	})
	return s, nil
}

// patienceOf returns how long failing writes are repeated. Kafka's producers wait two minutes too.
func patienceOf(props map[string]string) (time.Duration, error) {
	const usual = 2 * time.Minute
	key := "default.api.timeout.ms"
	if props["delivery.timeout.ms"] != "" {
		key = "delivery.timeout.ms"
	}
	patience, err := client.Duration(props, key, usual)
	return cmp.Or(patience, usual), err
}

// sendAll writes the lines of a queue until the queue is closed, or a line fails.
func (s *sender) sendAll(ctx context.Context, q *queue) error {
	for {
		lines := q.takeAll()
		if len(lines) == 0 {
			return nil
		}
		if err := s.send(ctx, lines); err != nil {
			return err
		}
	}
}

func (s *sender) send(ctx context.Context, lines []*line) error {
	leaders, err := s.writer.Leaders(ctx)
	if err != nil {
		return fmt.Errorf("line %d and the lines after it are not written: %s", lines[0].number, explain(err))
	}
	byPartition := map[int32][]*line{}
	for _, l := range lines {
		partition := s.partitioner.choose(l, leaders)
		byPartition[partition] = append(byPartition[partition], l)
	}
	before := map[int32]int64{}
	s.window = write.NewWindow()
	for partition, lines := range byPartition {
		before[partition] = s.writer.Count(partition).Written
		for _, l := range lines {
			_ = s.packer.Add(partition, s.codec, &l.Record) // Only the callback could fail.
		}
	}
	_ = s.packer.Flush()
	err = s.writer.Send(ctx, s.window)
	var left unwritten
	for partition, lines := range byPartition {
		count := s.writer.Count(partition)
		written := count.Written - before[partition]
		left.note(lines[written:], count)
	}
	if err != nil {
		return left.describe(explain(err), lines[len(lines)-1].number)
	}
	return nil
}

// explain says why the topic has not taken records, and what to do.
func explain(err error) string {
	if errors.Is(err, context.Canceled) {
		return "the command was interrupted."
	}
	return strings.TrimSuffix(tool.Explain(err), ".") + "." + advice(err)
}

// unwritten sums up the lines of a window that the brokers have not acknowledged.
type unwritten struct {
	firstLine, invalidLine int // Each is 0 if there is no such line.
	inDoubt                int64
}

func (u *unwritten) note(lines []*line, count write.Count) {
	if len(lines) > 0 && (u.firstLine == 0 || lines[0].number < u.firstLine) {
		u.firstLine = lines[0].number
	}
	if 0 < count.Invalid && count.Invalid <= int64(len(lines)) {
		number := lines[count.Invalid-1].number
		u.invalidLine = min(number, cmp.Or(u.invalidLine, number))
	}
	u.inDoubt += count.InDoubt
}

func (u *unwritten) describe(cause string, lastLine int) error {
	if u.invalidLine > 0 {
		cause += fmt.Sprintf(" Line %d is invalid.", u.invalidLine)
	}
	if u.inDoubt > 0 {
		cause += fmt.Sprintf(" The topic may have %s that the brokers have not acknowledged.", words.Count(u.inDoubt, "more record"))
	}
	if u.firstLine == 0 {
		return fmt.Errorf("the command has stopped after line %d: %s", lastLine, cause)
	}
	return fmt.Errorf("line %d has failed, and later lines may be written or not: %s", u.firstLine, cause)
}
