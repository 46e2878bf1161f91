package settings

import (
	"math"
	"strings"
	"testing"

	"gregor/internal/base/health"
	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

type pairs = map[string]string

const hourMs = 3_600_000

// registration returns that of a broker with the given file, or of Apache Kafka if file is nil.
func registration(id int32, file pairs) metadata.Record {
	r := &metadata.RegisterBrokerRecord{BrokerID: id, Fenced: true}
	for _, name := range metadata.NodeFeatures(file) {
		if file != nil {
			r.Features = append(r.Features, metadata.RecordFeature{Name: name, MaxSupportedVersion: 1})
		}
	}
	return r
}

func stored(broker, name, value string) metadata.Record {
	return &metadata.ConfigRecord{ResourceType: int8(metadata.BrokerConfig), ResourceName: broker, Name: name, Value: &value}
}

func applied(t *testing.T, image *metadata.Image, records ...metadata.Record) (*metadata.Delta, *metadata.Image) {
	t.Helper()
	delta := metadata.NewDelta(image)
	for _, r := range records {
		kit.Must(t, delta.Apply(r))
	}
	return delta, delta.Image(image.Offset()+1, 1)
}

func TestBrokerKeepsRecordsAsLongAsAnyOther(t *testing.T) {
	own, forever := pairs{"log.retention.hours": "2"}, pairs{"log.retention.hours": "-1"}
	for name, c := range map[string]struct {
		other, topic pairs
		stored       []metadata.Record
		wantMs       int64
	}{
		"no limit":                    {other: forever, wantMs: -1},
		"a longer time":               {other: pairs{"log.retention.minutes": "180"}, wantMs: 3 * hourMs},
		"a longer default":            {other: pairs{}, wantMs: 168 * hourMs},
		"a shorter time":              {other: pairs{"log.retention.ms": "1"}, wantMs: 2 * hourMs},
		"only compaction":             {other: pairs{"log.cleanup.policy": "compact"}, wantMs: -1},
		"a value that is not known":   {other: pairs{"log.retention.ms": "${env:KEEP}"}, wantMs: -1},
		"Apache Kafka":                {wantMs: 2 * hourMs},
		"the topic's own value":       {other: forever, topic: pairs{"retention.ms": "5"}, wantMs: 5},
		"stored for the other broker": {other: own, stored: []metadata.Record{stored("2", "log.retention.ms", "-1")}, wantMs: -1},
		"stored for this broker":      {other: forever, stored: []metadata.Record{stored("1", "log.retention.ms", "5")}, wantMs: 5},
		"stored for all brokers":      {other: forever, stored: []metadata.Record{stored("", "log.retention.ms", "5")}, wantMs: 5},
	} {
		p := dynamicWith(t, own)
		p.Publish(applied(t, metadata.NewImage("c"), append(c.stored, registration(1, own), registration(2, c.other))...))
		got, err := p.TopicConfig("t", c.topic)
		kit.Must(t, err)
		if got.Log.RetentionMs != c.wantMs {
			t.Errorf("%s: retention.ms is %d, want %d", name, got.Log.RetentionMs, c.wantMs)
		}
	}
}

func TestBrokerNeitherCompactsNorLimitsWhatAnotherWouldKeep(t *testing.T) {
	own := pairs{"log.cleanup.policy": "compact,delete", "log.retention.bytes": "1000"}
	p := dynamicWith(t, own)
	delta, image := applied(t, metadata.NewImage("c"), registration(1, own), registration(2, pairs{config.OffsetsRetentionKey: "60000"}))
	p.Publish(delta, image)
	got, err := p.TopicConfig("t", nil)
	kit.Must(t, err)
	if l := got.Log; l.RetentionBytes != -1 || l.MinCompactionLagMs != math.MaxInt64 || !l.CleanupCompact {
		t.Errorf("got %+v, want no limit of the size, and a compaction that waits", l)
	}
	if got := GroupCoordinator(p.live, NewGroups(p.live, image, p.log))().OffsetsRetentionMs; got != 1000*hourMs {
		t.Errorf("offsets are kept for %d ms, want 1000 hours", got)
	}
}

type countingReplicas struct{ reconfigured int }

func (*countingReplicas) Publish(*metadata.Delta, *metadata.Image) {}
func (r *countingReplicas) Reconfigure()                           { r.reconfigured++ }

func TestLowerRetentionTakesEffectWhenTheLastBrokerHasIt(t *testing.T) {
	lower := pairs{"log.retention.hours": "2"}
	p, replicas, image := dynamicWith(t, lower), &countingReplicas{}, metadata.NewImage("c")
	for _, step := range []struct {
		records     []metadata.Record
		wantMs      int64
		wantProblem string
	}{
		{[]metadata.Record{registration(1, lower), registration(2, pairs{}), registration(3, pairs{})}, 168 * hourMs, "of broker 2"},
		{[]metadata.Record{registration(2, lower)}, 168 * hourMs, "retention.ms of broker 3"},
		{[]metadata.Record{registration(3, lower)}, 2 * hourMs, ""},
	} {
		var delta *metadata.Delta
		delta, image = applied(t, image, step.records...)
		replicas.reconfigured = 0
		p.Publish(delta, image)
		ReplicaPublisher{NodeID: 1, Replicas: replicas}.Publish(delta, image)
		got, err := p.TopicConfig("t", nil)
		kit.Must(t, err)
		var problems string
		p.ReportProblems(func(problem health.Problem) { problems += problem.Subject })
		isReported := strings.HasSuffix(problems, step.wantProblem) && (problems == "") == (step.wantProblem == "")
		if got.Log.RetentionMs != step.wantMs || replicas.reconfigured != 1 || !isReported {
			t.Errorf("got retention.ms=%d, %d updates of the replicas and the problem %q, want %d, one and %q",
				got.Log.RetentionMs, replicas.reconfigured, problems, step.wantMs, step.wantProblem)
		}
	}
}
