package docs

import (
	"strings"
	"testing"

	"gregor/test/docs/page"
)

func TestMonitoringPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/operate/monitoring.md", "curl", "prometheus")
	plain := p.Broker(p.Block("web.listener="))
	p.Await("/ready")
	p.Await("/metrics", "kafka_brokers 1")
	plain.Interrupt()

	p.Sh("gregor secure --brokers 1 --dir " + secureDir + " --data /var/lib/kafka")
	secured := securedNode(p, 1, p.Block("web.listener=https"))
	p.Await("--cacert")
	p.Write("config/secured.yml", strings.Replace(page.Read(t, "config/prometheus.yml"),
		"    static_configs:", p.Block("tls_config")+"\n    static_configs:", 1))
	p.Sh("promtool check config config/secured.yml")
	secured.Interrupt()
	plain.Again().Serves()

	// Prometheus begins to scrape only after several seconds. TestPrometheus in
	// test/features/monitoring waits for that.
	prometheus := p.Start("prometheus")
	rules := p.Background("curl -fsS localhost:9090/api/v1/rules")
	rules.Until("docs/operate/alerts.md#nodedown", "docs/reference/problems.md#damaged_records")
	prometheus.Kill()

	p.Run("client-metrics", "producers")
	p.Append("config/zookeeper.properties", p.Block("metricsProvider"))
	p.Background("zookeeper-server-start.sh config/zookeeper.properties")
	p.Background("curl -fsS localhost:8090/metrics").Until("znode_count")
}

func TestProblemsPage(t *testing.T) {
	t.Parallel()
	p := page.Open(t, "docs/reference/problems.md")
	p.Broker("web.listener=http://localhost:8092", "web.console=insecure")
	doctor := p.Start("doctor")
	doctor.Wait() // the exit code depends on the free space of this machine
	doctor.Prints("web.console", "Correct the setting, unless it is intended.")
}
