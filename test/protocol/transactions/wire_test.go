package transactions

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/internal/protocol/record"
	"gregor/test/kit"
)

// script sends the requests of a test scenario over one connection, and records the responses in a
// transcript. The scenario chooses the version of each request.
type script struct {
	*kit.Conn
	t    *testing.T
	name string
	text strings.Builder
	ids  map[int64]string // labels for producer ids: P1, P2, ... in order of appearance
}

// producer is a producer id and epoch.
type producer struct {
	id    int64
	epoch int16
}

func (p producer) plus(epochs int16) producer { return producer{p.id, p.epoch + epochs} }

var nobody = producer{-1, -1}

func newScript(t *testing.T, addr, name string) *script {
	t.Helper()
	s := &script{Conn: kit.Dial(t, addr), t: t, name: name, ids: map[int64]string{}}
	kit.Until(s.t, "there are coordinators", func() bool {
		for kind, key := range []string{"g", "id"} {
			req := kmsg.NewPtrFindCoordinatorRequest()
			req.CoordinatorType, req.CoordinatorKey = int8(kind), key
			if s.Ask(3, req).(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
				return false
			}
		}
		return true
	})
	return s
}

// warmUp waits until every coordinator is ready.
func (s *script) warmUp() {
	s.t.Helper()
	// Kafka loads the partitions of its coordinator topics one by one. Use enough ids to reach all
	// of them.
	for i := range 200 {
		id := fmt.Sprint("warm", i)
		kit.Until(s.t, "each coordinator is ready", func() bool {
			producer := kmsg.NewPtrInitProducerIDRequest()
			producer.TransactionalID, producer.TransactionTimeoutMillis = &id, 60_000
			group := kmsg.NewPtrOffsetFetchRequest()
			group.Group = id
			return s.Ask(4, producer).(*kmsg.InitProducerIDResponse).ErrorCode == 0 &&
				s.Ask(7, group).(*kmsg.OffsetFetchResponse).ErrorCode == 0
		})
	}
}

func (s *script) say(format string, args ...any) { fmt.Fprintf(&s.text, format+"\n", args...) }

// step adds a request and its response to the transcript.
func (s *script) step(version int16, req kmsg.Request, what string, answer string) {
	s.say("%s v%d %s: %s", kmsg.NameForKey(req.Key()), version, what, answer)
}

func code(c int16) string {
	if c == 0 {
		return "ok"
	}
	return strings.TrimSpace(kerr.TypedErrorForCode(c).Message)
}

// who formats a producer's id and epoch for the transcript. For example, "P2/0" is the second
// producer id seen, with epoch 0.
func (s *script) who(p producer) string {
	if p.id < 0 {
		return "nobody"
	}
	if s.ids[p.id] == "" {
		s.ids[p.id] = fmt.Sprintf("P%d", len(s.ids)+1)
	}
	return fmt.Sprintf("%s/%d", s.ids[p.id], p.epoch)
}

func (s *script) topic(name string, partitions int32) string {
	s.t.Helper()
	name = s.name + "-" + name
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis = 10000
	ct := kmsg.NewCreateTopicsRequestTopic()
	ct.Topic, ct.NumPartitions, ct.ReplicationFactor = name, partitions, 1
	req.Topics = append(req.Topics, ct)
	if c := s.Ask(7, req).(*kmsg.CreateTopicsResponse).Topics[0].ErrorCode; c != 0 {
		s.t.Fatal(code(c))
	}
	kit.Until(s.t, name+" has leaders", func() bool {
		m := kmsg.NewPtrMetadataRequest()
		m.Topics = []kmsg.MetadataRequestTopic{{Topic: kmsg.StringPtr(name)}}
		r := s.Ask(9, m).(*kmsg.MetadataResponse).Topics[0]
		if r.ErrorCode != 0 || len(r.Partitions) != int(partitions) {
			return false
		}
		for _, p := range r.Partitions {
			if p.ErrorCode != 0 {
				return false
			}
			req := kmsg.NewPtrDescribeProducersRequest()
			req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: name, Partitions: []int32{p.Partition}}}
			if s.Ask(0, req).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0].ErrorCode != 0 {
				return false
			}
		}
		return true
	})
	return name
}

// inOrder sorts and joins the results for several partitions. Kafka returns them in no fixed order.
func inOrder(answers []string) string {
	slices.Sort(answers)
	return strings.Join(answers, " ")
}

func (s *script) init(version int16, what string, id *string, timeoutMs int32, as producer) producer {
	s.t.Helper()
	req := kmsg.NewPtrInitProducerIDRequest()
	req.TransactionalID, req.TransactionTimeoutMillis, req.ProducerID, req.ProducerEpoch = id, timeoutMs, as.id, as.epoch
	r := s.Ask(version, req).(*kmsg.InitProducerIDResponse)
	got := producer{r.ProducerID, r.ProducerEpoch}
	s.step(version, req, what, code(r.ErrorCode)+", "+s.who(got))
	return got
}

// begin sends InitProducerId for a transactional id, and returns the producer id and epoch.
func (s *script) begin(id string) producer {
	s.t.Helper()
	return s.init(4, "of "+id, s.id(id), 60_000, nobody)
}

// id prefixes a transactional id with the scenario's name, to make it unique.
func (s *script) id(id string) *string { return kmsg.StringPtr(s.name + "-" + id) }

func (s *script) add(version int16, what, id string, p producer, topics ...any) {
	s.t.Helper()
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch = *s.id(id), p.id, p.epoch
	for i := 0; i < len(topics); i += 2 {
		req.Topics = append(req.Topics, kmsg.AddPartitionsToTxnRequestTopic{
			Topic: topics[i].(string), Partitions: []int32{int32(topics[i+1].(int))},
		})
	}
	var all []string
	for _, t := range s.Ask(version, req).(*kmsg.AddPartitionsToTxnResponse).Topics {
		for _, p := range t.Partitions {
			all = append(all, fmt.Sprintf("%s-%d %s", t.Topic, p.Partition, code(p.ErrorCode)))
		}
	}
	s.step(version, req, what, inOrder(all))
}

// adding describes one transaction in an AddPartitionsToTxn request of the kind that brokers send.
type adding struct {
	id     string
	p      producer
	verify bool
	topics []any
}

func (s *script) addAll(version int16, what string, all ...adding) {
	s.t.Helper()
	req := kmsg.NewPtrAddPartitionsToTxnRequest()
	for _, a := range all {
		one := kmsg.NewAddPartitionsToTxnRequestTransaction()
		one.TransactionalID, one.ProducerID, one.ProducerEpoch, one.VerifyOnly = *s.id(a.id), a.p.id, a.p.epoch, a.verify
		for i := 0; i < len(a.topics); i += 2 {
			one.Topics = append(one.Topics, kmsg.AddPartitionsToTxnRequestTransactionTopic{
				Topic: a.topics[i].(string), Partitions: []int32{int32(a.topics[i+1].(int))},
			})
		}
		req.Transactions = append(req.Transactions, one)
	}
	r := s.Ask(version, req).(*kmsg.AddPartitionsToTxnResponse)
	answers := map[string][]string{}
	for _, one := range r.Transactions {
		for _, t := range one.Topics {
			for _, p := range t.Partitions {
				answers[one.TransactionalID] = append(answers[one.TransactionalID],
					fmt.Sprintf("%s-%d %s", t.Topic, p.Partition, code(p.ErrorCode)))
			}
		}
	}
	text := code(r.ErrorCode)
	for _, a := range all {
		text += fmt.Sprintf(", %s(%s)", a.id, inOrder(answers[*s.id(a.id)]))
	}
	s.step(version, req, what, text)
}

func (s *script) addOffsets(version int16, what, id string, p producer, group string) {
	s.t.Helper()
	req := kmsg.NewPtrAddOffsetsToTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = *s.id(id), p.id, p.epoch, group
	s.step(version, req, what, code(s.Ask(version, req).(*kmsg.AddOffsetsToTxnResponse).ErrorCode))
}

func (s *script) commitOffset(
	version int16, what, id string, p producer, group, topic string, partition int32, more ...func(*kmsg.TxnOffsetCommitRequest),
) {
	s.t.Helper()
	req := kmsg.NewPtrTxnOffsetCommitRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Group = *s.id(id), p.id, p.epoch, group
	rt := kmsg.NewTxnOffsetCommitRequestTopic()
	rp := kmsg.NewTxnOffsetCommitRequestTopicPartition()
	rp.Partition, rp.Offset = partition, 7
	rt.Topic, rt.TopicID, rt.Partitions = topic, s.topicID(topic), append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	for _, f := range more {
		f(req)
	}
	var b strings.Builder
	for _, t := range s.Ask(version, req).(*kmsg.TxnOffsetCommitResponse).Topics {
		if t.TopicID == rt.TopicID {
			t.Topic = "id of " + topic
		}
		for _, p := range t.Partitions {
			fmt.Fprintf(&b, " %s-%d %s", t.Topic, p.Partition, code(p.ErrorCode))
		}
	}
	s.step(version, req, what, strings.TrimSpace(b.String()))
}

// topicID returns the id of a topic, or a made-up id if the topic does not exist.
func (s *script) topicID(name string) [16]byte {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	return cmp.Or(s.Ask(12, req).(*kmsg.MetadataResponse).Topics[0].TopicID, [16]byte{7})
}

func (s *script) fetchOffset(version int16, what, group, topic string, stable bool) {
	s.t.Helper()
	req := kmsg.NewPtrOffsetFetchRequest()
	req.Group, req.RequireStable = group, stable
	req.Topics = append(req.Topics, kmsg.OffsetFetchRequestTopic{Topic: topic, Partitions: []int32{0}})
	r := s.Ask(version, req).(*kmsg.OffsetFetchResponse)
	p := r.Topics[0].Partitions[0]
	s.step(version, req, what, fmt.Sprintf("%s, offset %d %s", code(r.ErrorCode), p.Offset, code(p.ErrorCode)))
}

func (s *script) end(version int16, what, id string, p producer, commit bool) producer {
	s.t.Helper()
	req := kmsg.NewPtrEndTxnRequest()
	req.TransactionalID, req.ProducerID, req.ProducerEpoch, req.Commit = *s.id(id), p.id, p.epoch, commit
	r := s.Ask(version, req).(*kmsg.EndTxnResponse)
	text := code(r.ErrorCode)
	if version >= 5 {
		text += ", " + s.who(producer{r.ProducerID, r.ProducerEpoch})
	}
	kind := "abort"
	if commit {
		kind = "commit"
	}
	s.step(version, req, strings.TrimSpace(kind+" "+what), text)
	return producer{r.ProducerID, r.ProducerEpoch}
}

func (s *script) describeOne(id string) kmsg.DescribeTransactionsResponseTransactionState {
	s.t.Helper()
	req := kmsg.NewPtrDescribeTransactionsRequest()
	req.TransactionalIDs = []string{id}
	return s.Ask(0, req).(*kmsg.DescribeTransactionsResponse).TransactionStates[0]
}

// settle waits until the markers of an id's transaction are written.
func (s *script) settle(id string) {
	s.t.Helper()
	kit.Until(s.t, "the markers of "+id+" are written", func() bool {
		return !strings.HasPrefix(s.describeOne(*s.id(id)).State, "Prepare")
	})
}

func (s *script) describe(id string) {
	s.t.Helper()
	d := s.describeOne(*s.id(id))
	text := fmt.Sprintf("%s %q, %s, timeout %d, began %v",
		code(d.ErrorCode), d.State, s.who(producer{d.ProducerID, d.ProducerEpoch}), d.TimeoutMillis, d.StartTimestamp > 0)
	slices.SortFunc(d.Topics, func(a, b kmsg.DescribeTransactionsResponseTransactionStateTopic) int {
		return strings.Compare(a.Topic, b.Topic)
	})
	for _, t := range d.Topics {
		slices.Sort(t.Partitions)
		text += fmt.Sprintf(", %s %d", t.Topic, t.Partitions)
	}
	s.step(0, &kmsg.DescribeTransactionsRequest{}, id, text)
}

// produce sends one record of a transaction.
func (s *script) produce(version int16, what, id string, p producer, sequence int32, topic string, partition int32) {
	s.t.Helper()
	b := record.NewBuilder(record.BuilderOptions{
		Transactional: true, Producer: &record.Producer{ID: p.id, Epoch: p.epoch, BaseSequence: sequence},
	})
	b.Append(time.Now().UnixMilli(), nil, []byte("x"))
	req := kmsg.NewPtrProduceRequest()
	req.TransactionID, req.Acks, req.TimeoutMillis = s.id(id), -1, 10_000
	rt := kmsg.NewProduceRequestTopic()
	rp := kmsg.NewProduceRequestTopicPartition()
	rp.Partition, rp.Records = partition, b.Build()
	rt.Topic, rt.Partitions = topic, append(rt.Partitions, rp)
	req.Topics = append(req.Topics, rt)
	r := s.Ask(version, req).(*kmsg.ProduceResponse).Topics[0].Partitions[0]
	text := code(r.ErrorCode)
	if r.ErrorMessage != nil {
		text += fmt.Sprintf(" %q", *r.ErrorMessage)
	}
	s.step(version, req, what, text)
}

func (s *script) mark(
	version int16, what string, p producer, coordinatorEpoch int32, commit bool, transactions int8, topic string, partition int32,
) {
	s.t.Helper()
	req := kmsg.NewPtrWriteTxnMarkersRequest()
	m := kmsg.NewWriteTxnMarkersRequestMarker()
	m.ProducerID, m.ProducerEpoch, m.CoordinatorEpoch, m.Committed, m.TransactionVersion =
		p.id, p.epoch, coordinatorEpoch, commit, transactions
	m.Topics = append(m.Topics, kmsg.WriteTxnMarkersRequestMarkerTopic{Topic: topic, Partitions: []int32{partition}})
	req.Markers = append(req.Markers, m)
	text := ""
	for _, m := range s.Ask(version, req).(*kmsg.WriteTxnMarkersResponse).Markers {
		for _, t := range m.Topics {
			for _, q := range t.Partitions {
				text += fmt.Sprintf("%s-%d %s", t.Topic, q.Partition, code(q.ErrorCode))
			}
		}
	}
	s.step(version, req, what, text)
}

// producers sends DescribeProducers for a partition, and adds the result to the transcript.
func (s *script) producers(topic string, partition int32) {
	s.t.Helper()
	req := kmsg.NewPtrDescribeProducersRequest()
	req.Topics = []kmsg.DescribeProducersRequestTopic{{Topic: topic, Partitions: []int32{partition}}}
	r := s.Ask(0, req).(*kmsg.DescribeProducersResponse).Topics[0].Partitions[0]
	text := code(r.ErrorCode)
	for _, p := range r.ActiveProducers {
		text += fmt.Sprintf(", %s last sequence %d, coordinator %d, open %v",
			s.who(producer{p.ProducerID, int16(p.ProducerEpoch)}), p.LastSequence,
			p.CoordinatorEpoch, p.CurrentTxnStartOffset >= 0)
	}
	s.step(0, req, topic, text)
}
