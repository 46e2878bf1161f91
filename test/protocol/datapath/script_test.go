package datapath

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"gregor/test/kit"
)

// script sends the requests of one test scenario, and records the responses in a transcript.
type script struct {
	*kit.Conn
	t     *testing.T
	addr  string
	scene string
	run   string // this run's topic name prefix; omitted from the transcript
	text  *strings.Builder

	ids       map[string][16]byte // topic ids by topic
	sessions  map[int32]string    // labels that replace fetch session ids in the transcript
	producers map[int64]string    // labels that replace producer ids in the transcript
	own       int32               // the transcript shows this partition number as "p"; -1 for none
}

func newScript(t *testing.T, addr, scene, run string) *script {
	return &script{Conn: kit.Dial(t, addr), t: t, addr: addr, scene: scene, run: run, own: -1, text: &strings.Builder{},
		ids: map[string][16]byte{}, sessions: map[int32]string{}, producers: map[int64]string{}}
}

// errClosed appears in the transcript when the broker closes the connection instead of responding.
var errClosed = errors.New("closes the connection")

// send sends req with the given API version, and does not wait for the response.
func (s *script) send(version int16, req kmsg.Request) {
	s.t.Helper()
	req.SetVersion(version)
	s.Send(req)
}

// receive reads the response to the last request. If the broker closes the connection instead,
// receive reconnects and returns errClosed.
func (s *script) receive(req kmsg.Request) (kmsg.Response, error) {
	s.t.Helper()
	resp, err := s.TryReceive(req, s.Corr)
	if errors.Is(err, kit.ErrClosed) {
		_ = s.Net.Close()
		s.Conn = kit.Dial(s.t, s.addr)
		return nil, errClosed
	}
	if err != nil {
		s.t.Fatalf("%s version %d: %v", kmsg.NameForKey(req.Key()), req.GetVersion(), err)
	}
	return resp, nil
}

// every calls ask for each API version from low to high, and adds the responses to the transcript.
// Consecutive versions with the same response share one line.
func (s *script) every(low, high int16, what string, ask func(version int16) string) {
	s.t.Helper()
	from, before := low, ""
	line := func(to int16) { s.say("%s %s: %s", versions(from, to), what, before) }
	for v := low; v <= high; v++ {
		answer := ask(v)
		if v > low && answer != before {
			line(v - 1)
			from = v
		}
		before = answer
	}
	line(high)
}

// everyOwn calls ask for each API version, and is meant for requests that modify a partition.
// Version n uses partition n, so that all versions start from the same state. The transcript shows
// that partition as "p".
func (s *script) everyOwn(low, high int16, what string, ask func(version int16) string) {
	s.t.Helper()
	s.every(low, high, what, func(v int16) string {
		s.own = int32(v)
		defer func() { s.own = -1 }()
		return ask(v)
	})
}

// everyPlay runs a sequence of requests once for each API version from low to high. Consecutive
// versions with the same responses share their lines in the transcript. Each version uses its own
// topics, named "name.version". The transcript omits the version suffix.
func (s *script) everyPlay(low, high int16, play func(version int16)) {
	s.t.Helper()
	from, before, written := low, "", s.text.String()
	write := func(to int16) {
		for line := range strings.Lines(before) {
			s.text.WriteString(versions(from, to) + " " + line)
		}
	}
	for v := low; v <= high; v++ {
		s.text.Reset()
		clear(s.sessions)
		clear(s.producers)
		play(v)
		lines := s.text.String()
		s.text.Reset()
		s.text.WriteString(written)
		if v > low && lines != before {
			write(v - 1)
			from, written = v, s.text.String()
		}
		before = lines
	}
	write(high)
}

func versions(from, to int16) string {
	if from == to {
		return fmt.Sprintf("v%d", from)
	}
	return fmt.Sprintf("v%d-%d", from, to)
}

// say adds a line to the transcript, without this run's topic name prefix.
func (s *script) say(format string, args ...any) {
	line := strings.ReplaceAll(fmt.Sprintf(format, args...), s.run, "")
	s.text.WriteString(line + "\n")
}

// topic creates a topic, waits for its leaders, and returns its name with the test's prefix.
// configs contains alternating keys and values.
func (s *script) topic(name string, partitions int32, configs ...string) string {
	s.t.Helper()
	name = s.run + s.scene + "-" + name
	create := kmsg.NewPtrCreateTopicsRequest()
	create.TimeoutMillis = 10_000
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, partitions, -1
	// Disable retention, because the test's records have old timestamps.
	configs = append([]string{"retention.ms", "-1"}, configs...)
	for i := 0; i < len(configs); i += 2 {
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = configs[i], &configs[i+1]
		t.Configs = append(t.Configs, c)
	}
	create.Topics = append(create.Topics, t)
	made := s.Ask(7, create).(*kmsg.CreateTopicsResponse).Topics[0]
	if made.ErrorCode != 0 {
		s.t.Fatalf("create %s: %s %s", name, code(made.ErrorCode), text(made.ErrorMessage))
	}
	s.ids[name] = made.TopicID
	kit.Until(s.t, name+" has leaders", func() bool { return s.hasLeaders(name, partitions) })
	return name
}

// hasLeaders reports whether the broker serves all partitions of a topic. It sends ListOffsets for
// every partition, because a Kafka broker starts to lead new partitions one at a time.
func (s *script) hasLeaders(topic string, partitions int32) bool {
	req := kmsg.NewPtrListOffsetsRequest()
	req.ReplicaID = -1
	t := kmsg.NewListOffsetsRequestTopic()
	t.Topic = topic
	for i := range partitions {
		p := kmsg.NewListOffsetsRequestTopicPartition()
		p.Partition, p.Timestamp = i, -1
		t.Partitions = append(t.Partitions, p)
	}
	req.Topics = append(req.Topics, t)
	for _, p := range s.Ask(4, req).(*kmsg.ListOffsetsResponse).Topics[0].Partitions {
		if p.ErrorCode != 0 {
			return false
		}
	}
	return true
}

// unknownID is a topic id that does not exist.
var unknownID = [16]byte{0: 7, 15: 7}

// id returns a topic's id, or unknownID if the script did not create the topic.
func (s *script) id(topic string) [16]byte {
	if id, ok := s.ids[topic]; ok {
		return id
	}
	return unknownID
}

// name formats a partition for the test's transcript. If topic is empty, as in responses that carry
// only a topic id, it looks the topic up by id.
func (s *script) name(topic string, id [16]byte, partition int32) string {
	if topic == "" {
		topic = "unknown"
		for name, known := range s.ids {
			if known == id {
				topic = name
			}
		}
	}
	topic, _, _ = strings.Cut(strings.TrimPrefix(topic, s.run+s.scene+"-"), ".")
	if partition == s.own {
		return topic + "-p"
	}
	return fmt.Sprintf("%s-%d", topic, partition)
}

// label returns a stable name for a value that differs between runs, such as a producer id. The
// name is the prefix plus a number, counting from 1 in order of appearance.
func label[K comparable](names map[K]string, k K, prefix string) string {
	if names[k] == "" {
		names[k] = fmt.Sprint(prefix, len(names)+1)
	}
	return names[k]
}

func code(c int16) string {
	if c == 0 {
		return "ok"
	}
	return kerr.TypedErrorForCode(c).Message
}

func text(s *string) string {
	if s == nil {
		return "null"
	}
	return fmt.Sprintf("%q", *s)
}

// join sorts and concatenates the parts of a response. Kafka returns them in hash table order.
func join(answers []string) string {
	slices.Sort(answers)
	return strings.Join(answers, "; ")
}

// warmUp waits until there are coordinators of transactions and groups.
func (s *script) warmUp() {
	s.t.Helper()
	kit.Until(s.t, "there are coordinators", func() bool {
		for kind := range int8(2) {
			find := kmsg.NewPtrFindCoordinatorRequest()
			find.CoordinatorType, find.CoordinatorKey = kind, s.run
			if s.Ask(3, find).(*kmsg.FindCoordinatorResponse).ErrorCode != 0 {
				return false
			}
		}
		producer := kmsg.NewPtrInitProducerIDRequest()
		producer.TransactionalID, producer.TransactionTimeoutMillis = &s.run, 60_000
		return s.Ask(4, producer).(*kmsg.InitProducerIDResponse).ErrorCode == 0
	})
}
