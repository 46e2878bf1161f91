package monitoring

import (
	"fmt"
	"net/http"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/metrics"
	"gregor/test/kit"
	"gregor/test/kit/zookeeper"
)

func catalog() map[string]metrics.Metric {
	all := map[string]metrics.Metric{}
	for _, subject := range metrics.Catalog() {
		for _, m := range subject.Metrics {
			all[m.Name] = m
		}
	}
	return all
}

var (
	typeLine  = regexp.MustCompile(`^# TYPE (\S+) `)
	labelPair = regexp.MustCompile(`(\w+)="(?:[^"\\]|\\.)*"`)
)

// checkLabels fails the test unless each series of a page has the labels that the catalog lists.
func checkLabels(t *testing.T, page string) {
	t.Helper()
	described := catalog()
	var current metrics.Metric
	for line := range strings.Lines(page) {
		if m := typeLine.FindStringSubmatch(line); m != nil {
			current = described[m[1]]
		}
		if current.Name == "" || !strings.HasPrefix(line, current.Name) {
			continue
		}
		var names []string
		for _, pair := range labelPair.FindAllStringSubmatch(line, -1) {
			if pair[1] != "le" {
				names = append(names, pair[1])
			}
		}
		if got := strings.Join(names, " "); got != current.Labels {
			t.Fatalf("%s has the labels %q, but the catalog lists %q", current.Name, got, current.Labels)
		}
	}
}

// A page refuses a metric that the catalog lacks. This test covers the other direction, with
// servers that have every optional part.
func TestServersReportEachMetricOfTheCatalog(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("some metrics exist only on Linux")
	}
	t.Parallel()
	dir := t.TempDir()
	ca := kit.NewAuthority(t)
	registry := fmt.Sprint("http://localhost:", kit.FreePort(t))
	options := withTiering(t)
	options.Extra = append(options.Extra, "audit.log.file="+filepath.Join(dir, "audit.log"), "schema.registry.listener="+registry,
		"web.listener=https://localhost:0", "ssl.keystore.type=PEM", "backup.url="+t.TempDir(),
		"listener.name.web.ssl.keystore.location="+ca.IssueFor("web", time.Now().Add(time.Hour), "localhost", "127.0.0.1"))
	n := node{kit.Start(t, options), t}
	fillSegments(t, n, "orders", 2)
	schema := filepath.Join(dir, "order.avsc")
	writeFile(t, schema, `"string"`)
	kit.MustTool(t, "schemas", "register", "--url", registry, "--subject", "invoices-value", "--file", schema)
	withControllerListener := node{kit.StartCluster(t, kit.ClusterOptions{Nodes: 1, Extra: []string{anyPort}}).Node(1), t}
	mirrorAnEmptyCluster(withControllerListener)
	port := kit.FreePort(t)
	zookeeper.Start(t, zookeeper.Options{Extra: zooKeeperMetricsOn(port)})

	client := &http.Client{Transport: &http.Transport{TLSClientConfig: kit.Trusting(t, ca.File)}}
	kit.Eventually(t, func() error {
		pages := ""
		for _, url := range []string{n.url(), withControllerListener.url(), fmt.Sprint("http://localhost:", port)} {
			pages += get(client, url+"/metrics")
		}
		checkLabels(t, pages)
		var missing []string
		for name := range catalog() {
			if !strings.Contains(pages, "\n# TYPE "+name+" ") {
				missing = append(missing, name)
			}
		}
		if missing != nil {
			return fmt.Errorf("the catalog has metrics that no server reports: %v", missing)
		}
		return nil
	})
}

func zooKeeperMetricsOn(port int) []string {
	return []string{
		"metricsProvider.className=org.apache.zookeeper.metrics.prometheus.PrometheusMetricsProvider",
		"metricsProvider.httpHost=localhost", fmt.Sprint("metricsProvider.httpPort=", port),
	}
}
