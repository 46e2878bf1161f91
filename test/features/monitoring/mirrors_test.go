package monitoring

import (
	"fmt"
	"net/http"
	"regexp"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/config"
	"gregor/internal/metadata"
	"gregor/test/kit"
)

const mirrorsDashboard = configDir + "grafana/mirrors.json"

// mirror runs a command of gregor mirror for the mirror "dr".
func (n node) mirror(verb string, options ...string) {
	n.t.Helper()
	kit.MustTool(n.t, "mirror", append([]string{verb, "dr", "--bootstrap-server", n.Addr}, options...)...)
}

func mirrorAnEmptyCluster(target node) {
	target.mirror("create", "--source", kit.Start(target.t, kit.Options{Ours: true}).Addr, "--topics", ".*")
}

// mirrored is a target whose mirror "dr" copies the topic "orders" of a source.
type mirrored struct {
	node
	source   *kit.Server
	producer *kgo.Client
}

// startMirrored starts both clusters. The topic has five records in the first of its two
// partitions, of which the group "billing" has read two.
func startMirrored(t *testing.T) mirrored {
	options := kit.Options{Ours: true, Extra: []string{anyPort, "offsets.topic.num.partitions=1"}}
	m := mirrored{node: node{kit.Start(t, options), t}, source: kit.Start(t, options)}
	kit.CreateTopic(t, m.source.Addr, "orders", 2)
	m.producer = kit.Client(t, m.source.Addr, kgo.RecordPartitioner(kgo.ManualPartitioner()))
	m.produce(5)
	offsets := kadm.Offsets{}
	offsets.AddOffset("orders", 0, 2, -1)
	kit.Eventually(t, func() error { return kadm.NewClient(m.producer).CommitAllOffsets(kit.Context(t), "billing", offsets) })
	m.mirror("create", "--source", m.source.Addr, "--topics", "orders|own", "--groups", ".*")
	m.see(`^kafka_topic_partition_current_offset\{topic="orders",partition="0"\} 5$`)
	return m
}

func (m mirrored) produce(records int) {
	for range records {
		kit.Produce(m.t, m.producer, &kgo.Record{Topic: "orders", Value: []byte("order")})
	}
}

func (n node) see(patterns ...string) {
	n.t.Helper()
	await("/metrics", []node{n}, patterns...)
}

func (n node) lacks(part string) {
	n.t.Helper()
	kit.Eventually(n.t, func() error {
		if page := get(http.DefaultClient, n.url()+"/metrics"); !strings.HasPrefix(page, "200 ") || strings.Contains(page, part) {
			return fmt.Errorf("/metrics fails, or has %s: %.200s", part, page)
		}
		return nil
	})
}

// doctorReports returns the report of the doctor on one line, and checks that it has the texts.
func (n node) doctorReports(texts ...string) string {
	n.t.Helper()
	report := kit.Tool(kit.Context(n.t), n.t, "", "doctor", "--bootstrap-server", n.Addr, "--interval-ms", "1").Stdout
	oneLine := strings.Join(strings.Fields(report), " ")
	for _, want := range texts {
		if !strings.Contains(oneLine, want) {
			n.t.Errorf("the doctor does not say %q:\n%s", want, report)
		}
	}
	return oneLine
}

// ofOrders returns a regular expression for a metric of the mirrored topic.
func ofOrders(name, value string) string {
	return fmt.Sprintf(`^gregor_mirror_%s\{mirror="dr",topic="orders"\} %s$`, name, value)
}

func ofMirror(name, value string) string {
	return fmt.Sprintf(`^gregor_mirror_%s\{mirror="dr"\} %s$`, name, value)
}

func TestMetricsAndTheDoctorFollowAMirrorFromItsCreationToItsDeletion(t *testing.T) {
	t.Parallel()
	m := startMirrored(t)
	node{m.source, t}.lacks("gregor_mirror_")
	m.see(`^gregor_mirror_info\{mirror="dr",state="following"\} 1$`, ofOrders("lag_offsets", "0"), ofOrders("lag_seconds", "0"),
		ofMirror("max_lag_seconds", "0"), ofMirror("failing_partitions", "0"), ofMirror("copied_bytes_total", `[1-9]\d\d`),
		ofMirror("group_offsets_age_seconds", `\d`), `^kafka_consumergroup_lag_sum\{consumergroup="billing",topic="orders"\} 3$`)
	// The consumers of the group are at the source, so no alert must ask for them here.
	m.lacks("kafka_consumergroup_lag_seconds{")
	m.doctorReports("problems ok", "refusals ok", "mirrors ok", "groups ok", "transactions ok", "settings ok")

	m.mirror("pause")
	m.produce(3)
	m.see(`^gregor_mirror_info\{mirror="dr",state="paused"\} 1$`, ofOrders("lag_offsets", "3"), ofOrders("lag_seconds", `[1-9][\d.]*`),
		problemCount("mirror_paused", 1))
	m.doctorReports("problems note", "A mirror is paused", "gregor mirror resume")

	before := kadm.Offsets{}
	before.AddOffset("orders", 0, 7, -1)
	kit.Must(t, kit.MustGet(kadm.NewClient(m.producer).DeleteRecords(kit.Context(t), before)).Error())
	m.see(ofOrders("lag_offsets", "1"))
	m.mirror("resume")
	m.see(ofOrders("lag_offsets", "0"), ofOrders("lag_seconds", "0"), ofOrders("missed_offsets", "2"),
		problemCount("mirror_paused", 0), problemCount("mirror_missed_records", 1))
	m.doctorReports("problems warning", "the copy lacks 2 offsets", "Raise the retention at the source")

	m.mirror("failover", "--execute")
	m.see(`^gregor_mirror_info\{mirror="dr",state="ended"\} 1$`, problemCount("mirror_missed_records", 0),
		`^kafka_consumergroup_lag_seconds\{consumergroup="billing"`)
	m.lacks("gregor_mirror_lag_seconds{")
	m.doctorReports("problems ok", "groups note")
	m.mirror("delete")
	m.lacks("gregor_mirror_")
	if report := m.doctorReports(); strings.Contains(report, "mirror") {
		t.Errorf("the doctor mentions mirrors in a cluster without any: %s", report)
	}
}

func TestTheLagGrowsWhileTheSourceIsDownAlsoAcrossARestart(t *testing.T) {
	t.Parallel()
	m := startMirrored(t)
	m.source.Kill()
	m.see(problemCount("mirror_stalled", 2), problemCount("mirror_incomplete", 1), ofMirror("failing_partitions", "2"),
		ofOrders("lag_seconds", `\d\d[\d.]*`), ofMirror("group_offsets_age_seconds", `\d\d+`))
	m.doctorReports("problems error", "orders-0", "orders-1", "the source cannot be reached", "gregor mirror failover opens the topics")

	m.Kill()
	restartedAt := time.Now()
	m.Restart(t)
	lagSeconds := regexp.MustCompile("(?m)" + ofOrders("lag_seconds", `(\S+)`))
	kit.Eventually(t, func() error {
		found := lagSeconds.FindStringSubmatch(get(http.DefaultClient, m.url()+"/metrics"))
		if found == nil || kit.MustGet(strconv.ParseFloat(found[1], 64)) <= time.Since(restartedAt).Seconds() {
			return fmt.Errorf("the lag is %q, want one that began before the restart", found)
		}
		return nil
	})
	m.lacks("gregor_mirror_lag_offsets{")

	m.source.Restart(t)
	m.see(problemCount("mirror_stalled", 0), problemCount("mirror_incomplete", 0), ofMirror("failing_partitions", "0"),
		ofOrders("lag_seconds", "0"), ofOrders("lag_offsets", "0"), ofMirror("group_offsets_age_seconds", `\d`))
}

func TestASkippedTopicAndAnInterruptedTakeoverAreProblemsUntilTheyEnd(t *testing.T) {
	t.Parallel()
	m := startMirrored(t)
	kit.CreateTopic(t, m.Addr, "own", 1)
	kit.CreateTopic(t, m.source.Addr, "own", 1)
	admin := kadm.NewClient(kit.Client(t, m.Addr))
	id := kit.MustGet(admin.ListTopics(kit.Context(t), "orders"))["orders"].ID
	stop := metadata.MirrorChange{Step: metadata.StepStop, Mirror: "dr", TopicID: metadata.TextUUID(id)}
	edit := []kadm.AlterConfig{{Name: config.MirrorKey, Value: new(stop.String())}}
	kit.Must(t, kit.MustGet(admin.AlterTopicConfigs(kit.Context(t), edit, "orders"))[0].Err)
	m.see(problemCount("mirror_skips", 1), problemCount("mirror_stopped", 1))
	m.doctorReports("The mirror skips topic own", "takes neither the records of mirror dr", "Repeat gregor mirror promote")

	kit.MustGet(admin.DeleteTopic(kit.Context(t), "own"))
	m.mirror("resume")
	m.see(problemCount("mirror_skips", 0), problemCount("mirror_stopped", 0), `^gregor_mirror_lag_offsets\{mirror="dr",topic="own"\} 0$`)
}

func TestPrometheusFillsTheDashboardOfMirrors(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	p := startPrometheus(t, []node{startMirrored(t).node})
	p.fills(mirrorsDashboard, chosen{"job": "gregor", "mirror": "dr"})
	p.holds(`absent(ALERTS{alertname!="DiskAlmostFull"})`)
}
