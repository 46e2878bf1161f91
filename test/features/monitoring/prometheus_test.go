package monitoring

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"runtime"
	"strconv"
	"strings"
	"testing"

	"gregor/test/kit"
)

func needPrometheus(t *testing.T) {
	if os.Getenv("GREGOR_PROMETHEUS") == "" {
		t.Skip("needs Prometheus: run make web")
	}
}

// prometheus is a running Prometheus.
type prometheus struct {
	t   *testing.T
	url string
}

type series struct{ Metric map[string]string }

func (p prometheus) query(query string) ([]series, error) {
	answer := get(http.DefaultClient, p.url+"/api/v1/query?query="+url.QueryEscape(query))
	body, ok := strings.CutPrefix(answer, "200 ")
	if !ok {
		return nil, fmt.Errorf("%s: %s", query, answer)
	}
	var decoded struct{ Data struct{ Result []series } }
	err := json.Unmarshal([]byte(body), &decoded)
	return decoded.Data.Result, err
}

// holds waits until a query returns data.
func (p prometheus) holds(query string) {
	p.t.Helper()
	kit.Eventually(p.t, func() error {
		found, err := p.query(query)
		if err == nil && len(found) == 0 {
			up, _ := p.query("up == 1 or ALERTS")
			return fmt.Errorf("no data for %s; targets that are up, and alerts: %v", query, up)
		}
		return err
	})
}

// mustReplace replaces all matches of a pattern. It fails the test if there are none.
func mustReplace(t *testing.T, text, pattern, replacement string) string {
	t.Helper()
	re := regexp.MustCompile(pattern)
	if !re.MatchString(text) {
		t.Fatalf("%s is not in:\n%s", pattern, text)
	}
	return re.ReplaceAllLiteralString(text, replacement)
}

func writeFile(t *testing.T, path, text string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
}

// kubernetesJob is the job label that prometheus-kubernetes.yml assigns to the fake pods of this
// test.
const kubernetesJob = "gregor/shop/events"

// discovered imitates Prometheus's service discovery for one pod of the Helm chart. It returns YAML
// with one scrape target for each of the pod's ports.
func discovered(address string, ordinal int) (targets string) {
	const target = `      - targets: [%q]
        labels:
          __meta_kubernetes_namespace: shop
          __meta_kubernetes_pod_controller_name: events
          __meta_kubernetes_pod_name: events-%d
          __meta_kubernetes_pod_label_app_kubernetes_io_name: gregor
          __meta_kubernetes_pod_container_port_name: %s
          port: %[3]s
`
	for _, port := range []string{"kafka", "controller", "web"} {
		targets += fmt.Sprintf(target, address, ordinal, port)
	}
	return targets
}

// startPrometheus starts a Prometheus whose alerts fire without delay.
func startPrometheus(t *testing.T, nodes []node) prometheus {
	return startPrometheusWith(t, nodes, mustReplace(t, readFile(t, configDir+"prometheus-alerts.yml"), `for: \w+`, "for: 0s"))
}

// startPrometheusWith starts a Prometheus with the scrape jobs of both prometheus.yml and
// prometheus-kubernetes.yml, so each node is a target of two jobs. It changes only the targets and
// intervals. alerts is the text of the alert rules.
func startPrometheusWith(t *testing.T, nodes []node, alerts string) prometheus {
	var targets []string
	pods := "static_configs:\n"
	for i, n := range nodes {
		address := strings.TrimPrefix(n.url(), "http://")
		targets = append(targets, strconv.Quote(address))
		pods += discovered(address, i)
	}
	config := readFile(t, configDir+"prometheus.yml")
	config = mustReplace(t, config, `targets: \[.*\]`, "targets: ["+strings.Join(targets, ", ")+"]")
	config = mustReplace(t, config, `scrape_interval: \w+`, "scrape_interval: 2s")
	config = mustReplace(t, config, `evaluation_interval: \w+`, "evaluation_interval: 500ms")
	_, job, _ := strings.Cut(readFile(t, configDir+"prometheus-kubernetes.yml"), "\nscrape_configs:\n")
	config += mustReplace(t, job, `kubernetes_sd_configs:\n.*role: pod\n`, pods)
	if strings.Contains(config, "_sd_configs") {
		t.Fatalf("Prometheus must not look for other targets:\n%s", config)
	}

	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "config.yml"), config)
	writeFile(t, filepath.Join(dir, "prometheus-alerts.yml"), alerts)
	writeFile(t, filepath.Join(dir, "prometheus-strimzi.yml"), readFile(t, configDir+"prometheus-strimzi.yml"))
	address := fmt.Sprint("localhost:", kit.FreePort(t))
	cmd := exec.Command("prometheus", "--config.file=config.yml",
		"--storage.tsdb.path=data", "--web.listen-address="+address, "--log.level=warn")
	cmd.Dir = dir
	cmd.Stderr = os.Stderr
	kit.StartProcess(t, cmd)
	return prometheus{t, "http://" + address}
}

// TestPrometheus has Prometheus scrape a cluster, using the configuration files in config/. It then
// runs the queries of the dashboards and the alerts.
func TestPrometheus(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	nodes := busyCluster(t)
	p := startPrometheus(t, nodes)
	for _, job := range []string{"gregor", kubernetesJob} {
		p.holds(fmt.Sprintf(`sum(up{job=%q}) == 3 and count(up) == 6`, job))
		p.holds(fmt.Sprintf(`sum(kafka_consumergroup_lag{job=%q, consumergroup=%q}) == 9 and absent(kafka_fake)`, job, hostile))
		p.holds(fmt.Sprintf(`sum(kafka_server_brokertopicmetrics_messagesin_total{job=%q, topic="orders"}) == 15`, job))
		for _, path := range shippedDashboards {
			p.fills(path, chosen{"job": job})
			p.fills(path, chosen{"job": job, "topic": "orders"})
		}
	}
	p.hasWhatStrimziSelects("gregor", "gregor")
	p.hasWhatStrimziSelects("shop", "events")
	// No alert may fire, except DiskAlmostFull, which depends on the test machine.
	p.holds(`absent(ALERTS{alertname!="DiskAlmostFull"})`)

	nodes[1].Kill()
	p.holds(`count(count by (job, alertname) (ALERTS{alertstate="firing", alertname=~"NodeDown|UnderReplicatedPartitions"})) == 4`)
}

// hasWhatStrimziSelects checks that Prometheus has every metric that Strimzi's dashboards use, with
// all the labels that they filter on.
//
// Those dashboards are not in this repository. If GREGOR_STRIMZI_DASHBOARDS names a directory that
// contains them, the check also runs the queries of every panel.
func (p prometheus) hasWhatStrimziSelects(namespace, cluster string) {
	p.t.Helper()
	labels := fmt.Sprintf(
		`namespace=%q, strimzi_io_cluster="%[2]s", strimzi_io_name="%[2]s-kafka", kubernetes_pod_name=~"%[2]s-.+", container="kafka"`,
		namespace, cluster)
	for _, words := range strimziMetrics(p.t) {
		p.holds("last_over_time(" + words[0] + "{" + labels + "}[10m])")
	}
	p.holds(fmt.Sprintf(`count(kubelet_volume_stats_available_bytes{namespace=%q, persistentvolumeclaim=~"data-%s-.+"} > 0) == 3`,
		namespace, cluster))
	if runtime.GOOS == "linux" {
		container := fmt.Sprintf(`{namespace=%q, pod=~"%s-.+", container="kafka"}`, namespace, cluster)
		p.holds(`count(sum by (pod) (container_memory_usage_bytes` + container + `) > 1e6) == 3`)
		p.holds(`count(sum by (pod) (rate(container_cpu_usage_seconds_total` + container + `[5m]))) == 3`)
	}
	dir := os.Getenv("GREGOR_STRIMZI_DASHBOARDS")
	if dir == "" {
		return
	}
	for _, name := range []string{"strimzi-kafka.json", "strimzi-kraft.json", "strimzi-kafka-exporter.json"} {
		panels := p.fills(filepath.Join(dir, name), chosen{
			"kubernetes_namespace": namespace, "strimzi_cluster_name": cluster, "consumergroup": "billing",
		})
		p.t.Logf("%s: all %d panels have data in %s", name, panels, namespace)
	}
}
