package datapath

import (
	"fmt"
	"strings"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// produced formats a Produce response as text, with every field of each partition.
func (s *script) produced(resp *kmsg.ProduceResponse) string {
	var all []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			a := fmt.Sprintf("%s %s", s.name(t.Topic, t.TopicID, p.Partition), code(p.ErrorCode))
			if p.BaseOffset != -1 {
				a += fmt.Sprintf(" offset %d", p.BaseOffset)
			}
			if p.LogAppendTime != -1 {
				a += " with append time"
			}
			a += fmt.Sprintf(" start %d", p.LogStartOffset)
			if p.ErrorMessage != nil && !wordless(&p) {
				a += " " + stamps.ReplaceAllString(*p.ErrorMessage, "T")
			}
			for _, r := range p.ErrorRecords {
				a += fmt.Sprintf(" record %d %s", r.RelativeOffset, stamps.ReplaceAllString(text(r.ErrorMessage), "T"))
			}
			if l := p.CurrentLeader; l.LeaderID != -1 || l.LeaderEpoch != -1 {
				a += fmt.Sprintf(" leader %d in epoch %d", l.LeaderID, l.LeaderEpoch)
			}
			all = append(all, a)
		}
	}
	for _, b := range resp.Brokers {
		all = append(all, fmt.Sprintf("broker %d", b.NodeID))
	}
	if len(all) == 0 {
		return "no topic"
	}
	return join(all)
}

// wordless reports whether p has an error that Kafka returns without an error message. gregor adds
// a message to these errors.
func wordless(p *kmsg.ProduceResponseTopicPartition) bool {
	switch p.ErrorCode {
	case kerr.CorruptMessage.Code, kerr.MessageTooLarge.Code, kerr.RecordListTooLarge.Code, kerr.UnsupportedCompressionType.Code:
		return true
	case kerr.InvalidRecord.Code:
		return len(p.ErrorRecords) == 0
	case kerr.InvalidTxnState.Code:
		return p.LogStartOffset >= 0 // the error came from the log, not the coordinator
	}
	return false
}

// fetched formats a Fetch response as text. It prints every field of each partition, and keeps the
// partitions in response order.
func (s *script) fetched(resp *kmsg.FetchResponse) string {
	var all []string
	if resp.ErrorCode != 0 {
		all = append(all, code(resp.ErrorCode))
	}
	if resp.SessionID != 0 {
		all = append(all, "session "+label(s.sessions, resp.SessionID, "S"))
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			a := fmt.Sprintf("%s %s high watermark %d stable %d start %d", s.name(t.Topic, t.TopicID, p.Partition), code(p.ErrorCode),
				p.HighWatermark, p.LastStableOffset, p.LogStartOffset)
			for _, x := range p.AbortedTransactions {
				a += fmt.Sprintf(" aborted %s from %d", label(s.producers, x.ProducerID, "P"), x.FirstOffset)
			}
			if p.AbortedTransactions != nil && len(p.AbortedTransactions) == 0 {
				a += " aborted []"
			}
			if p.PreferredReadReplica != -1 {
				a += fmt.Sprintf(" preferred %d", p.PreferredReadReplica)
			}
			if d := p.DivergingEpoch; d.Epoch != -1 || d.EndOffset != -1 {
				a += fmt.Sprintf(" diverging epoch %d ends at %d", d.Epoch, d.EndOffset)
			}
			if l := p.CurrentLeader; l.LeaderID != -1 || l.LeaderEpoch != -1 {
				a += fmt.Sprintf(" leader %d in epoch %d", l.LeaderID, l.LeaderEpoch)
			}
			all = append(all, a+s.batches(p.RecordBatches))
		}
	}
	for _, b := range resp.Brokers {
		all = append(all, fmt.Sprintf("broker %d", b.NodeID))
	}
	if len(all) == 0 {
		return "nothing"
	}
	return strings.Join(all, "; ")
}

// batches formats fetched record batches as text, with the fields that a broker may set.
//
// It ignores a partial batch at the end. Kafka sends one if the byte limit falls inside a batch,
// although no client can use it. gregor sends only whole batches.
func (s *script) batches(records []byte) string {
	if records == nil {
		return " records null"
	}
	out := " records ["
	for i := 0; len(records) > 0; i++ {
		b, rest, err := record.Next(records)
		if err != nil {
			if i > 0 {
				break
			}
			return out + "an incomplete batch]"
		}
		if i > 0 {
			out += ", "
		}
		out += s.batch(b)
		records = rest
	}
	return out + "]"
}

func (s *script) batch(b record.Batch) string {
	out := fmt.Sprintf("%d-%d %v epoch %d", b.BaseOffset(), b.LastOffset(), b.Codec(), b.LeaderEpoch())
	if b.CheckCRC() != nil {
		out += " broken"
	}
	for _, is := range []struct {
		true bool
		what string
	}{{b.IsControl(), "control"}, {b.IsTransactional(), "transactional"}, {b.HasLogAppendTime(), "append time"}} {
		if is.true {
			out += " " + is.what
		}
	}
	if b.HasProducerID() {
		out += fmt.Sprintf(" %s/%d sequence %d", label(s.producers, b.ProducerID(), "P"), b.ProducerEpoch(), b.BaseSequence())
	}
	last, offsets := int64(0), []string(nil)
	for r, err := range b.Records() {
		if err != nil {
			return out + " " + err.Error()
		}
		last = r.Offset
		if len(offsets) < 4 {
			offsets = append(offsets, fmt.Sprint(last))
		}
	}
	if want := int(b.LastOffset()-b.BaseOffset()) + 1; want != int(b.NumRecords()) || last != b.LastOffset() {
		out += fmt.Sprintf(" with %d records at %s", b.NumRecords(), strings.Join(offsets, ","))
	}
	return out
}

func (s *script) listed(resp *kmsg.ListOffsetsResponse) string {
	var all []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			a := fmt.Sprintf("%s %s offset %d", s.name(t.Topic, [16]byte{}, p.Partition), code(p.ErrorCode), p.Offset)
			if resp.Version == 0 {
				a = strings.TrimSuffix(a, " -1") + fmt.Sprint("s ", p.OldStyleOffsets)
			}
			if p.Timestamp != -1 {
				a += fmt.Sprintf(" time %d", p.Timestamp)
			}
			if p.LeaderEpoch != -1 {
				a += fmt.Sprintf(" epoch %d", p.LeaderEpoch)
			}
			all = append(all, a)
		}
	}
	if len(all) == 0 {
		return "no topic"
	}
	return join(all)
}

func (s *script) ended(resp *kmsg.OffsetForLeaderEpochResponse) string {
	var all []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			all = append(all, fmt.Sprintf("%s %s epoch %d ends at %d",
				s.name(t.Topic, [16]byte{}, p.Partition), code(p.ErrorCode), p.LeaderEpoch, p.EndOffset))
		}
	}
	if len(all) == 0 {
		return "no topic"
	}
	return join(all)
}

func (s *script) deleted(resp *kmsg.DeleteRecordsResponse) string {
	var all []string
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			all = append(all,
				fmt.Sprintf("%s %s low watermark %d", s.name(t.Topic, [16]byte{}, p.Partition), code(p.ErrorCode), p.LowWatermark))
		}
	}
	if len(all) == 0 {
		return "no topic"
	}
	return join(all)
}
