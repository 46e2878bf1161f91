package topology

import (
	"flag"
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"gregor/internal/coordinator/records"
)

// recording names a file with Kafka's results for random topologies. Its format is:
//
//	line:        SUBTOPOLOGY SUBTOPOLOGY...|EXISTING_TOPICS|OUTCOME
//	subtopology: ID:SOURCES:REPARTITION_SOURCES:REPARTITION_SINKS:CHANGELOGS:GROUP/GROUP...
//	topic:       NAME or NAME=PARTITIONS
//	group:       SOURCE_INDEXES+REPARTITION_SOURCE_INDEXES (a copartition group)
var recording = flag.String("recording", "testdata/kafka-4.4.0.txt",
	"output of testdata/Record.java; this one is of the arguments 3 250 16")

func splitAt(text string, separator rune) []string {
	return strings.FieldsFunc(text, func(r rune) bool { return r == separator })
}

func parseTopics(text string) (topics []records.InternalTopic) {
	for _, topic := range splitAt(text, ',') {
		name, size, _ := strings.Cut(topic, "=")
		n, _ := strconv.Atoi(size)
		topics = append(topics, records.InternalTopic{Name: name, Partitions: int32(n)})
	}
	return topics
}

func parseIndexes(text string) (indexes []int16) {
	for _, index := range splitAt(text, ',') {
		n, _ := strconv.Atoi(index)
		indexes = append(indexes, int16(n))
	}
	return indexes
}

func parseTopology(text string) (subs []records.Subtopology) {
	for sub := range strings.FieldsSeq(text) {
		f := strings.Split(sub, ":")
		s := records.Subtopology{
			ID: f[0], Sources: splitAt(f[1], ','), RepartitionSources: parseTopics(f[2]),
			RepartitionSinks: splitAt(f[3], ','), Changelogs: parseTopics(f[4]),
		}
		for _, group := range splitAt(f[5], '/') {
			sources, internal, _ := strings.Cut(group, "+")
			s.Copartitions = append(s.Copartitions, records.Copartition{
				Sources: parseIndexes(sources), RepartitionSources: parseIndexes(internal),
			})
		}
		subs = append(subs, s)
	}
	return subs
}

func parseExisting(text string) func(string) int32 {
	sizes := map[string]int32{}
	for _, t := range parseTopics(text) {
		sizes[t.Name] = t.Partitions
	}
	return func(name string) int32 { return sizes[name] }
}

func outcomeOf(subs []records.Subtopology, p *Plan, err error) string {
	if err != nil {
		return "invalid"
	}
	if p.Tasks == nil {
		return fmt.Sprint("status ", p.Problem.Code)
	}
	var tasks, missing []string
	for _, s := range subs {
		tasks = append(tasks, fmt.Sprint(p.Tasks[s.ID]))
	}
	byName := func(a, b records.InternalTopic) int { return strings.Compare(a.Name, b.Name) }
	for _, t := range slices.SortedFunc(slices.Values(p.Missing), byName) {
		missing = append(missing, fmt.Sprint(t.Name, "=", t.Partitions))
	}
	return strings.TrimSpace("tasks " + strings.Join(tasks, ",") + " create " + strings.Join(missing, ","))
}

func TestRandomTopologiesGetTheSizesThatKafkaGaveThem(t *testing.T) {
	text, err := os.ReadFile(*recording)
	if err != nil {
		t.Fatal(err)
	}
	for line := range strings.SplitSeq(strings.TrimSpace(string(text)), "\n") {
		f := strings.Split(line, "|")
		subs := parseTopology(f[0])
		plan, err := Resolve(subs, parseExisting(f[1]))
		// Resolve also accepts the partition counts that earlier gregor releases chose. So if Kafka
		// rejected the counts, apply only Kafka's rules.
		if f[2] == fmt.Sprint("status ", IncorrectlyPartitioned) {
			plan, err = resolve(subs, parseExisting(f[1]), kafkaRules)
		}
		if got := outcomeOf(subs, plan, err); got != f[2] {
			t.Fatalf("%s\ngot %s", line, got)
		}
	}
}

// chained is a topology that lists subtopology 10 before subtopology 5. Kafka visits the two in the
// opposite order, because it iterates over a Java HashMap.
const chained = "10:narrow:first:second:: 5:wide::first:: 9::second::log:"

func TestApplicationsOfEarlierReleasesKeepRunning(t *testing.T) {
	const (
		joinBesideOneFixed = "0:wide::a,b,x:: 1::a,b:::+0,1 2::x=3:::"
		joinBesideTwoFixed = "0:wide::a,b,x,y:: 1::a,b:::+0,1 2::x=3,y=5:::"
	)
	for _, c := range []struct{ what, topology, existing, want string }{
		{"a new chain", chained, "", "tasks 8,8,8 create first=8,log=8,second=8"},
		{"a chain of Kafka", chained, "first=8,second=8,log=8", "tasks 8,8,8 create"},
		{"an earlier chain", chained, "first=8,second=2,log=2", "tasks 8,8,2 create"},
		{"an earlier chain that lost its changelog", chained, "first=8,second=2", "tasks 8,8,2 create log=2"},
		{"an earlier chain that lost its repartition topics", chained, "log=2", "tasks 8,8,2 create first=8,second=2"},
		{"a chain of neither", chained, "first=8,second=4,log=4", "status 2"},
		{"a chain with sizes of both", chained, "first=8,second=2,log=8", "status 2"},
		{"a new join", joinBesideOneFixed, "", "tasks 8,3,3 create a=3,b=3,x=3"},
		{"an earlier join", joinBesideOneFixed, "a=8,b=8,x=3", "tasks 8,8,3 create"},
		{"a join that Kafka refuses", joinBesideTwoFixed, "", "tasks 8,8,5 create a=8,b=8,x=3,y=5"},
	} {
		subs := parseTopology(c.topology)
		plan, err := Resolve(subs, parseExisting("narrow=2,wide=8,"+c.existing))
		if got := outcomeOf(subs, plan, err); got != c.want {
			t.Errorf("%s: got %q, want %q", c.what, got, c.want)
		}
	}
}

// The topology is a long chain of subtopologies, the last of which has many sources and sinks.
// Kafka's algorithm needs quadratic time for both the chain and the sinks. Resolve must look up
// each topic's partition count only a few times.
func TestPlanningAsksForEachTopicAFewTimes(t *testing.T) {
	const wide = 1000
	subs := make([]records.Subtopology, maxSubtopologies)
	for i := range subs {
		subs[i] = parseTopology(fmt.Sprintf("%d::r%d:r%d::", i, i+1, i))[0]
	}
	last := &subs[len(subs)-1]
	last.RepartitionSources = nil
	for i := range wide {
		last.Sources = append(last.Sources, fmt.Sprint("source", i))
		last.RepartitionSinks = append(last.RepartitionSinks, fmt.Sprint("sink", i))
	}
	questions := 0
	plan, err := Resolve(subs, func(name string) int32 {
		questions++
		if strings.HasPrefix(name, "source") {
			return 3
		}
		return 0
	})
	if err != nil || plan.Tasks["0"] != 3 {
		t.Fatalf("the end of the chain has no 3 tasks: %v", err)
	}
	if most := 5 * (len(subs) + wide); questions > most {
		t.Errorf("it asked for the size of a topic %d times, want at most %d", questions, most)
	}
}
