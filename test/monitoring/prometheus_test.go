package monitoring

import (
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

// TestPrometheus lets Prometheus scrape a cluster with the alerts of config/prometheus-alerts.yml, without their waiting times.
func TestPrometheus(t *testing.T) {
	if os.Getenv("GREGOR_PROMETHEUS") == "" {
		t.Skip("needs Prometheus: run make web")
	}
	nodes, dir := busyCluster(t), t.TempDir()
	var targets []string
	for _, n := range nodes {
		targets = append(targets, strconv.Quote(strings.TrimPrefix(n.url(), "http://")))
	}
	alerts, err := os.ReadFile("../../config/prometheus-alerts.yml")
	config := "global: {scrape_interval: 2s, evaluation_interval: 500ms}\nrule_files: [alerts.yml]\n" +
		"scrape_configs: [{job_name: gregor, static_configs: [{targets: [" + strings.Join(targets, ", ") + "]}]}]\n"
	addr := fmt.Sprint("localhost:", kit.FreePort(t))
	prometheus := exec.Command("prometheus", "--config.file=config.yml", "--storage.tsdb.path=data", "--web.listen-address="+addr, "--log.level=warn")
	prometheus.Dir, prometheus.Stderr = dir, os.Stderr
	if err := errors.Join(err,
		os.WriteFile(filepath.Join(dir, "alerts.yml"), regexp.MustCompile(`for: \w+`).ReplaceAll(alerts, []byte("for: 0s")), 0o644),
		os.WriteFile(filepath.Join(dir, "config.yml"), []byte(config), 0o644)); err != nil {
		t.Fatal(err)
	}
	kit.StartProcess(t, prometheus)
	holds := func(query string) {
		t.Helper()
		kit.Eventually(t, func() error {
			if got := get(http.DefaultClient, "http://"+addr+"/api/v1/query?query="+url.QueryEscape(query)); !strings.Contains(got, `"value"`) {
				return fmt.Errorf("%s: %s\n%s", query, got, get(http.DefaultClient, "http://"+addr+"/api/v1/targets"))
			}
			return nil
		})
	}
	holds(`sum(up) == 3`)
	holds(fmt.Sprintf(`sum(kafka_consumergroup_lag{consumergroup=%q}) == 9 and absent(kafka_fake)`, hostile))
	holds(`sum(kafka_server_brokertopicmetrics_messagesin_total{topic="orders"}) == 15`)
	holds(`absent(ALERTS{alertname!="DiskAlmostFull"})`) // that depends on the machine
	nodes[1].Kill()
	holds(`count(count by (alertname) (ALERTS{alertstate="firing", alertname=~"NodeDown|UnderReplicatedPartitions"})) == 2`)
}
