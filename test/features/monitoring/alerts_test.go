package monitoring

import (
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
)

const alertCases = "testdata/alerts.yml"

// writtenAlerts returns the part of the alert rules file that precedes the generated rules.
func writtenAlerts(t *testing.T) string {
	written, _, _ := strings.Cut(readFile(t, problemAlertsFile), problemAlertsBegin)
	return written
}

func TestEachAlertHasACase(t *testing.T) {
	cases := readFile(t, alertCases)
	for _, m := range regexp.MustCompile(`alert: (\w+)`).FindAllStringSubmatch(writtenAlerts(t), -1) {
		if !strings.Contains(cases, `alertname="`+m[1]+`"`) {
			t.Errorf("%s has no case in which %s fires", alertCases, m[1])
		}
	}
}

// TestMentions in test/docs checks that the sections exist.
func TestEachAlertNamesItsSectionOfTheManual(t *testing.T) {
	annotation := regexp.MustCompile(`(?m)^ +manual: docs/\S+\.md#\S+$`)
	for _, rule := range strings.Split(readFile(t, problemAlertsFile), "- alert: ")[1:] {
		name, _, _ := strings.Cut(rule, "\n")
		if !annotation.MatchString(rule) {
			t.Errorf("%s has no annotation manual: PAGE#ANCHOR", name)
		}
	}
}

func promtool(t *testing.T, args ...string) {
	t.Helper()
	if out, err := exec.CommandContext(t.Context(), "promtool", args...).CombinedOutput(); err != nil {
		t.Errorf("promtool %s: %v\n%s", strings.Join(args, " "), err, out)
	}
}

func TestPrometheusAlertsFireOnlyForTheirFault(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	dir := t.TempDir()
	writeFile(t, filepath.Join(dir, "rules.yml"), writtenAlerts(t))
	cases := mustReplace(t, readFile(t, alertCases), `rule_files: .*`, "rule_files: [rules.yml]")
	const strimzi = `, namespace="shop", strimzi_io_cluster="events", kubernetes_pod_name="events-$1", container="kafka"`
	labels := regexp.MustCompile(`job="gregor", instance="(\w+)"`)
	plain := filepath.Join(dir, "plain.yml")
	labelled := filepath.Join(dir, "labelled.yml")
	writeFile(t, plain, cases)
	writeFile(t, labelled, labels.ReplaceAllString(cases, `job="`+kubernetesJob+`", instance="$1"`+strimzi))
	promtool(t, "test", "rules", plain, labelled)
}

// This test omits prometheus-kubernetes.yml, because Debian's Prometheus lacks Kubernetes service
// discovery. TestPrometheus covers the other parts of that file.
func TestPrometheusTakesTheShippedFiles(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	promtool(t, "check", "config", configDir+"prometheus.yml")
	promtool(t, "test", "rules", "testdata/strimzi-rules.yml")
}
