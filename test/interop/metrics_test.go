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
	"gregor/test/kit/reference"
)

// notInJMX matches the metrics of kafka_exporter.
var notInJMX = regexp.MustCompile(`^kafka_(topic_|broker|consumergroup_)`)

// incomparable matches the series that Kafka must have too, but with values of its own.
var incomparable = regexp.MustCompile(strings.Join([]string{
	// These measure time, or the machine.
	`totaltimems|avgidle|time_since_last_run|linux_disk`,
	// The parts of a gregor node call each other without requests, and write no idle metadata.
	`raftchannel|raftmetrics_.*(offset|watermark|rate|avg|epoch|state)|connection_count`,
	`request="Internal"`,
	// gregor's records of transactions have additional tagged fields.
	`(bytesin_total|log_size)\{topic="__transaction_state"`,
	// The test's client repeats these requests until the server is ready.
	`request="(ApiVersions|Metadata|FindCoordinator|InitProducerID|AddPartitionsToTxn|ListOffsets|CreateTopics|DescribeCluster)"`,
}, "|"))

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

// Each series with one of Kafka's names must have Kafka's value, unless it is listed above.
func TestMetricsHaveTheValuesOfKafkasJMX(t *testing.T) {
	settings := []string{
		"transaction.state.log.replication.factor=1", "transaction.state.log.min.isr=1", "transaction.state.log.num.partitions=1",
	}
	k := kafka(t)
	dir := t.TempDir()
	theirs, err := k.StartNode(t.Context(), reference.NodeOptions{
		Dir: dir, DataDir: t.TempDir(), Port: kit.FreePorts(t, 2), NodeID: 1, Extra: settings,
		Main: "KafkaWithBeans", Classes: kit.MustGet(k.Compile(t.Context(), filepath.Join("java", "KafkaWithBeans.java"))),
	})
	kit.Must(t, err)
	t.Cleanup(theirs.Kill)
	url := fmt.Sprint("http://localhost:", kit.FreePort(t))
	ours := kit.Start(t, kit.Options{Ours: true, Extra: append(settings, "web.listener="+url)})
	countedWorkload(t, ours.Addr)
	countedWorkload(t, theirs.Addr)
	kit.Eventually(t, func() error {
		resp := kit.MustGet(http.Get(url + "/metrics"))
		defer resp.Body.Close()
		return compareWithBeans(string(kit.MustGet(io.ReadAll(resp.Body))), readBeans(t, dir))
	})
}

func compareWithBeans(page string, beans map[string][]bean) error {
	page = strings.Replace(page, `gregor_fetch_requests_total{from="consumer"}`,
		`kafka_network_requestmetrics_requests_total{request="FetchConsumer"}`, 1)
	var differences []error
	equal := 0
	for _, m := range regexp.MustCompile(`(?m)^(kafka_\w+)(?:\{(.*)\})? (\S+)$`).FindAllStringSubmatch(page, -1) {
		series := m[0]
		family := beans[comparableName(m[1])]
		want := sumOfBeans(family, labelsIn(m[2]))
		switch {
		case notInJMX.MatchString(series):
		case family == nil:
			differences = append(differences, fmt.Errorf("%s: Kafka has no such metric", series))
		case incomparable.MatchString(series):
		case kit.MustGet(strconv.ParseFloat(m[3], 64)) != want:
			differences = append(differences, fmt.Errorf("%s: Kafka has %v", series, want))
		default:
			equal++
		}
	}
	if equal < 100 {
		differences = append(differences, fmt.Errorf("only %d series are equal", equal))
	}
	return errors.Join(differences...)
}
