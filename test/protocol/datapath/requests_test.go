package datapath

import (
	"encoding/binary"
	"fmt"
	"hash/crc32"
	"regexp"
	"time"

	"gregor/internal/protocol/record"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// stamps matches the timestamps in Kafka's error messages, which depend on the current time.
var stamps = regexp.MustCompile(`-?\b[0-9]{13,}\b`)

// made is the timestamp of the records in most scenarios. It is fixed because it appears in the
// responses that are compared.
const made = 1_700_000_000_000

// records is a batch of n records.
func records(n int, o record.BuilderOptions) record.Batch {
	b := record.NewBuilder(o)
	for i := range n {
		b.Append(made+int64(i), []byte("key"), fmt.Appendf(nil, "value %d", i))
	}
	return b.Build()
}

// plain returns an uncompressed batch of n records without a producer id.
func plain(n int) record.Batch { return records(n, record.BuilderOptions{}) }

// changed applies change to the batch, updates the checksum, and returns the batch.
func changed(b record.Batch, change func(record.Batch)) record.Batch {
	change(b)
	binary.BigEndian.PutUint32(b[17:], b.ComputeCRC())
	return b
}

// The type to holds the records for one partition of a Produce request.
type to struct {
	topic     string
	partition int32
	records   []byte
}

func (s *script) produceRequest(version, acks int16, parts ...to) *kmsg.ProduceRequest {
	req := kmsg.NewPtrProduceRequest()
	req.Version, req.Acks, req.TimeoutMillis = version, acks, 10_000
	for _, p := range parts {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			t := kmsg.NewProduceRequestTopic()
			t.Topic, t.TopicID = p.topic, s.id(p.topic)
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		rp := kmsg.NewProduceRequestTopicPartition()
		rp.Partition, rp.Records = p.partition, p.records
		t.Partitions = append(t.Partitions, rp)
	}
	return req
}

// produce sends a Produce request with the given records, and returns the response as text.
func (s *script) produce(version, acks int16, parts ...to) string {
	s.t.Helper()
	return s.produceAs(version, s.produceRequest(version, acks, parts...))
}

func (s *script) produceAs(version int16, req *kmsg.ProduceRequest) string {
	s.t.Helper()
	s.send(version, req)
	// With acks=0 there is no response, and the broker closes the connection on an error. Send
	// another request to find out whether it did.
	if req.Acks == 0 {
		next := kmsg.NewPtrApiVersionsRequest()
		s.send(0, next)
		if _, err := s.receive(next); err != nil {
			return err.Error()
		}
		return "no answer"
	}
	resp, err := s.receive(req)
	if err != nil {
		return err.Error()
	}
	return s.produced(resp.(*kmsg.ProduceResponse))
}

// fill produces batches to set up a scenario. It fails the test on an error.
func (s *script) fill(topic string, partition int32, batches ...record.Batch) {
	s.t.Helper()
	for _, b := range batches {
		r := s.Ask(9, s.produceRequest(9, -1, to{topic, partition, b})).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
		if r.ErrorCode != 0 {
			s.t.Fatalf("produce to %s-%d: %s %s", topic, partition, code(r.ErrorCode), text(r.ErrorMessage))
		}
	}
}

// The type from describes one partition of a Fetch request.
type from struct {
	topic     string
	partition int32
	offset    int64
	maxBytes  int32 // 0 means 1 MB
	more      func(*kmsg.FetchRequestTopicPartition)
}

// fetchRequest returns a Fetch request that uses no session and does not wait for new records.
func (s *script) fetchRequest(parts ...from) *kmsg.FetchRequest {
	req := kmsg.NewPtrFetchRequest()
	req.MinBytes, req.MaxBytes, req.SessionEpoch = 1, 50<<20, -1
	for _, p := range parts {
		if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.topic {
			t := kmsg.NewFetchRequestTopic()
			t.Topic, t.TopicID = p.topic, s.id(p.topic)
			req.Topics = append(req.Topics, t)
		}
		t := &req.Topics[len(req.Topics)-1]
		fp := kmsg.NewFetchRequestTopicPartition()
		fp.Partition, fp.FetchOffset, fp.PartitionMaxBytes, fp.LogStartOffset = p.partition, p.offset, p.maxBytes, -1
		if p.maxBytes == 0 {
			fp.PartitionMaxBytes = 1 << 20
		}
		if p.more != nil {
			p.more(&fp)
		}
		t.Partitions = append(t.Partitions, fp)
	}
	return req
}

func (s *script) fetch(version int16, parts ...from) string {
	s.t.Helper()
	return s.fetchAs(version, s.fetchRequest(parts...))
}

func (s *script) fetchAs(version int16, req *kmsg.FetchRequest) string {
	s.t.Helper()
	s.send(version, req)
	resp, err := s.receive(req)
	if err != nil {
		return err.Error()
	}
	return s.fetched(resp.(*kmsg.FetchResponse))
}

// waits sends a fetch with the given maximum wait. It returns the response as text, prefixed with
// "at once" or "after the wait".
func (s *script) waits(version int16, wait time.Duration, req *kmsg.FetchRequest) string {
	s.t.Helper()
	req.MaxWaitMillis = int32(wait.Milliseconds())
	begun := time.Now()
	answer := s.fetchAs(version, req)
	if time.Since(begun) < wait-time.Millisecond { // Kafka's timer counts whole milliseconds
		return "at once, " + answer
	}
	return "after the wait, " + answer
}

// list asks for offsets by time.
func (s *script) list(version int16, topic string, partition int32, timestamp int64, more ...func(*kmsg.ListOffsetsRequest)) string {
	s.t.Helper()
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID, req.TimeoutMillis = -1, 10_000
	t := kmsg.NewListOffsetsRequestTopic()
	p := kmsg.NewListOffsetsRequestTopicPartition()
	p.Partition, p.Timestamp = partition, timestamp
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	for _, f := range more {
		f(req)
	}
	s.send(version, req)
	resp, err := s.receive(req)
	if err != nil {
		return err.Error()
	}
	return s.listed(resp.(*kmsg.ListOffsetsResponse))
}

// endOf asks where a leader epoch ends.
func (s *script) endOf(version int16, topic string, partition, epoch, current int32) string {
	s.t.Helper()
	req := kmsg.NewPtrOffsetForLeaderEpochRequest()
	t := kmsg.NewOffsetForLeaderEpochRequestTopic()
	p := kmsg.NewOffsetForLeaderEpochRequestTopicPartition()
	p.Partition, p.LeaderEpoch, p.CurrentLeaderEpoch = partition, epoch, current
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	s.send(version, req)
	resp, err := s.receive(req)
	if err != nil {
		return err.Error()
	}
	return s.ended(resp.(*kmsg.OffsetForLeaderEpochResponse))
}

// delete sends DeleteRecords for one partition, and returns the response as text.
func (s *script) delete(version int16, topic string, partition int32, offset int64) string {
	s.t.Helper()
	req := kmsg.NewPtrDeleteRecordsRequest()
	req.TimeoutMillis = 10_000
	t := kmsg.NewDeleteRecordsRequestTopic()
	p := kmsg.NewDeleteRecordsRequestTopicPartition()
	p.Partition, p.Offset = partition, offset
	t.Topic, t.Partitions = topic, append(t.Partitions, p)
	req.Topics = append(req.Topics, t)
	s.send(version, req)
	resp, err := s.receive(req)
	if err != nil {
		return err.Error()
	}
	return s.deleted(resp.(*kmsg.DeleteRecordsResponse))
}

// crcIEEE computes the checksum of Kafka's old message formats 0 and 1.
func crcIEEE(p []byte) uint32 { return crc32.ChecksumIEEE(p) }
