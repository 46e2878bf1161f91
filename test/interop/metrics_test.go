package interop

import (
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// notInJMX matches the metrics of kafka_exporter.
var notInJMX = regexp.MustCompile(`^kafka_(topic_|broker|consumergroup_)`)

// incomparable matches the metrics and series that Kafka must have too, but with values of its own.
var incomparable = anyOf(
	// These measure time, or the machine.
	`totaltimems|avgidle|time_since_last_run|max_clean_time|linux_disk`,
	// This depends on the moment of the last compaction.
	`cleaner_recopy_percent`,
	// The parts of a gregor node call each other without requests, and write no idle metadata.
	`raftchannel|raftmetrics_.*(offset|watermark|rate|avg|epoch|state)|connection_count`,
	`request="Internal"`,
	// gregor's records of transactions have additional tagged fields, and may share a batch.
	`(bytesin_total|log_size|totalproducerequests_total)\{topic="__transaction_state"`,
	// The test's client repeats these requests until the server is ready.
	`request="(ApiVersions|Metadata|FindCoordinator|InitProducerID|AddPartitionsToTxn|ListOffsets|CreateTopics|DescribeCluster)"`,
	// gregor counts every error as a failure, and Kafka only those that it does not expect.
	`failedproducerequests_total\{topic="large"\} 1$|failedfetchrequests_total\{topic="beyond"\} 1$`,
)

// incomparableInACluster adds the series that differ once a second broker has joined.
var incomparableInACluster = anyOf(
	incomparable.String(),
	// Followers fetch, and brokers send heartbeats, as time passes.
	`requestmetrics|fetchrequests_total\{topic="(led|followed)"`,
	// Broker 2 leaves and joins two ISRs. Kafka misses the changes that a leader first learns about
	// from the metadata log.
	`isr(shrinks|expands)_total( 2)?$`,
)

func anyOf(patterns ...string) *regexp.Regexp { return regexp.MustCompile(strings.Join(patterns, "|")) }

// bean is one attribute of a JMX bean.
type bean struct {
	labels map[string]string
	value  float64
}

// comparableName removes from a metric's name what the rules of the JMX exporter add or change.
var comparableName = strings.NewReplacer("_", "", "-", "", ".", "", "persec", "", "total", "").Replace

// readBeans returns the metrics of the KafkaWithBeans in dir, by their comparable name.
func readBeans(t *testing.T, dir string) map[string][]bean {
	kit.Must(t, os.WriteFile(filepath.Join(dir, "beans.wanted"), nil, 0o644))
	var text []byte
	kit.Eventually(t, func() (err error) {
		text, err = os.ReadFile(filepath.Join(dir, "beans.tsv"))
		return err
	})
	kit.Must(t, os.Remove(filepath.Join(dir, "beans.tsv")))
	all := map[string][]bean{}
	for _, m := range regexp.MustCompile(`(?m)^([\w.]+):(.*)\t(.*)\t(.*)$`).FindAllStringSubmatch(strings.ToLower(string(text)), -1) {
		b := bean{labels: labelsIn(m[2])}
		b.value, _ = strconv.ParseFloat(m[4], 64)
		name := m[1] + b.labels["type"] + b.labels["name"]
		if attribute := m[3]; attribute != "value" && attribute != "count" {
			name += attribute
		}
		all[comparableName(name)] = append(all[comparableName(name)], b)
		// The count of a timer keeps its suffix.
		if m[3] == "count" {
			count := comparableName(name + "count")
			all[count] = append(all[count], b)
		}
	}
	return all
}

func labelsIn(text string) map[string]string {
	labels := map[string]string{}
	for pair := range strings.SplitSeq(strings.ToLower(text), ",") {
		if name, value, ok := strings.Cut(pair, "="); ok && name != "logdirectory" {
			labels[name] = strings.Trim(value, `"`)
		}
	}
	return labels
}

func sumOfBeans(beans []bean, labels map[string]string) (sum float64) {
	for _, b := range beans {
		matches := true
		for name, value := range labels {
			matches = matches && b.labels[name] == value
		}
		if matches {
			sum += b.value
		}
	}
	return sum
}

// Each metric with one of Kafka's names must have Kafka's values, unless it is listed above. The
// test compares node 1: alone, with a second broker, after that broker's stop, and after its
// return. The metrics of tiered storage have a test of their own.
func TestMetricsHaveTheValuesOfKafkasJMX(t *testing.T) {
	url := fmt.Sprint("http://localhost:", kit.FreePort(t))
	dir := t.TempDir()
	sides := []*measuredCluster{startMeasuredGregor(t, url), startMeasuredKafka(t, dir)}
	for _, stage := range []struct {
		name    string
		run     func(*measuredCluster, *testing.T)
		skipped *regexp.Regexp
		// reached is a series that shows that the stage has had its effect.
		reached string
	}{
		{"one node", (*measuredCluster).countedWorkload, incomparable, `messagesin_total{topic="plain"} 15`},
		{"replication", (*measuredCluster).replicate, incomparableInACluster, `replicamanager_partitioncount 15`},
		{"a stopped broker", (*measuredCluster).loseBroker, incomparableInACluster, `offlinepartitionscount 1`},
		{"its return", (*measuredCluster).startBroker, incomparableInACluster, `underreplicatedpartitions 0`},
	} {
		t.Log("stage:", stage.name)
		for _, side := range sides {
			stage.run(side, t)
		}
		kit.Eventually(t, func() error {
			page, err := metricsWith(url, stage.reached)
			if err != nil {
				return err
			}
			return compareWithBeans(page, readBeans(t, dir), stage.skipped)
		})
	}
}

// metricsWith returns the page of metrics at url, or an error if the page lacks a series.
func metricsWith(url, series string) (string, error) {
	resp := kit.MustGet(http.Get(url + "/metrics"))
	defer resp.Body.Close()
	page := string(kit.MustGet(io.ReadAll(resp.Body)))
	if !strings.Contains(page, series+"\n") {
		return "", fmt.Errorf("the metrics lack %s", series)
	}
	return page, nil
}

// compareWithBeans compares all kafka_* metrics of a page, except for the skipped values.
func compareWithBeans(page string, beans map[string][]bean, skipped *regexp.Regexp) error {
	var differences []error
	compared := map[string]bool{}
	for _, m := range regexp.MustCompile(`(?m)^(kafka_\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(withKafkasLabels(page), -1) {
		series, name := m[0], m[1]
		if notInJMX.MatchString(series) || skipped.MatchString(series) {
			continue
		}
		compared[name] = true
		if want := sumOfBeans(beans[comparableName(name)], labelsIn(m[2])); kit.MustGet(strconv.ParseFloat(m[3], 64)) != want {
			differences = append(differences, fmt.Errorf("%s: Kafka has %v", series, want))
		}
	}
	// A page declares a metric even if the metric has no series.
	for _, m := range regexp.MustCompile(`(?m)^# TYPE (kafka_\w+)`).FindAllStringSubmatch(page, -1) {
		switch name := m[1]; {
		case notInJMX.MatchString(name):
		case beans[comparableName(name)] == nil:
			differences = append(differences, fmt.Errorf("%s: Kafka has no such metric", name))
		case !compared[name] && !skipped.MatchString(name):
			differences = append(differences, fmt.Errorf("%s is not compared: extend the workload, or list the metric with a reason", name))
		}
	}
	return errors.Join(differences...)
}

// withKafkasLabels rewrites the series that Kafka has with other labels.
func withKafkasLabels(page string) string {
	page = strings.Replace(page, `gregor_fetch_requests_total{from="consumer"}`,
		`kafka_network_requestmetrics_requests_total{request="FetchConsumer"}`, 1)
	const replicated = "kafka_server_brokertopicmetrics_replicationbytesout_total"
	byTopic := regexp.MustCompile(replicated + `\{.*\} (\d+)`)
	sum := 0
	for _, m := range byTopic.FindAllStringSubmatch(page, -1) {
		sum += kit.MustGet(strconv.Atoi(m[1]))
	}
	return byTopic.ReplaceAllString(page, "") + fmt.Sprintln(replicated, sum)
}

func TestAMetricThatIsNeitherComparedNorListedFailsTheComparison(t *testing.T) {
	beans := map[string][]bean{"kafkanew": {{value: 1}}}
	for page, isValid := range map[string]bool{
		"# TYPE kafka_new gauge\nkafka_new 1\n":     true,
		"# TYPE kafka_new gauge\nkafka_new 2\n":     false,
		"# TYPE kafka_new gauge\n":                  false,
		"# TYPE kafka_other gauge\nkafka_other 0\n": false,
	} {
		if err := compareWithBeans(page, beans, incomparable); (err == nil) != isValid {
			t.Errorf("got %v for the page %q", err, page)
		}
	}
}
