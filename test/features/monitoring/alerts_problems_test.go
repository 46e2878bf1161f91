package monitoring

import (
	"cmp"
	"flag"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"gregor/internal/base/health"
	"gregor/test/kit/generated"
)

var updateProblems = flag.Bool("update-problems", false, "write the alerts and the page of the manual from the kinds of problems")

const (
	problemAlertsFile  = root + "config/prometheus-alerts.yml"
	problemAlertsBegin = "  # One alert for each kind of problem. The rest of this file is generated from the program.\n"
	problemsPage       = "docs/reference/problems.md"
	updateCommand      = "go test ./test/features/monitoring -run 'TestProblems(HaveAlerts|AreInTheManual)' -update-problems"
	root               = "../../../"
)

// alertOf turns damaged_records into DamagedRecords.
func alertOf(kind health.Kind) string {
	var name strings.Builder
	for word := range strings.SplitSeq(string(kind), "_") {
		name.WriteString(strings.ToUpper(word[:1]) + word[1:])
	}
	return name.String()
}

func sectionOf(kind health.Kind) string { return problemsPage + "#" + string(kind) }

func alertSeverity(s health.Severity) string {
	return map[health.Severity]string{health.Note: "info", health.Warning: "warning", health.Error: "critical"}[s]
}

// keepEnd checks the generated part of a file, which is everything after the begin string. With
// -update-problems it rewrites that part instead.
func keepEnd(t *testing.T, path, begin, want string) {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	head, got, _ := strings.Cut(string(text), begin)
	if *updateProblems {
		if err := os.WriteFile(path, []byte(head+begin+want), 0o644); err != nil {
			t.Fatal(err)
		}
	} else if got != want {
		t.Errorf("%s does not have the kinds of internal/base/health; run %s", path, updateCommand)
	}
}

func TestProblemsHaveAlerts(t *testing.T) {
	rules := "  - name: gregor-problems\n    rules:\n"
	for _, d := range health.Kinds() {
		wait := cmp.Or(strings.NewReplacer(" min", "m", " ", "").Replace(brief(d.AlertAfter)), "0s")
		rules += fmt.Sprintf(`      - alert: %s
        expr: gregor_problems{kind=%q} > 0
        for: %s
        labels: {severity: %s}
        annotations:
          summary: %q
          description: %q
          manual: %s
`, alertOf(d.Kind), d.Kind, wait, alertSeverity(d.Severity), "{{ $labels.instance }}: "+d.Summary, d.Advice, sectionOf(d.Kind))
	}
	keepEnd(t, problemAlertsFile, problemAlertsBegin, rules)
}

// Alert names must be unique, because Alertmanager's routes, silences and inhibitions select alerts
// by name.
func TestAlertsHaveDifferentNames(t *testing.T) {
	text, err := os.ReadFile(problemAlertsFile)
	if err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	for _, name := range regexp.MustCompile(`alert: \w+`).FindAllString(string(text), -1) {
		if seen[name] {
			t.Errorf("%s is there twice", name)
		}
		seen[name] = true
	}
}

func TestProblemsAreInTheManual(t *testing.T) {
	var text strings.Builder
	for _, d := range health.Kinds() {
		fmt.Fprintf(&text, "## %s\n\n%s", d.Kind, generated.Paragraph(d.Summary))
		text.WriteString(generated.Paragraph("What to do: " + d.Advice))
		fmt.Fprintf(&text, "Severity: %s.", d.Severity)
		if d.GracePeriod > 0 {
			fmt.Fprintf(&text, " Reported after %s.", brief(d.GracePeriod))
		}
		fmt.Fprintf(&text, " Alert: `%s`", alertOf(d.Kind))
		if d.AlertAfter > 0 {
			fmt.Fprintf(&text, ", when the problem has been reported for %s", brief(d.AlertAfter))
		}
		text.WriteString(".\n\n")
	}
	generated.Part{Path: root + problemsPage, Text: text.String(), Command: updateCommand}.Keep(t, *updateProblems)
}

func brief(d time.Duration) string {
	switch {
	case d == 0:
		return ""
	case d%time.Hour == 0:
		return fmt.Sprint(int(d.Hours()), " h")
	case d%time.Minute == 0:
		return fmt.Sprint(int(d.Minutes()), " min")
	}
	return fmt.Sprint(d.Seconds(), " s")
}

// This test runs promtool on the alert rule for each kind of health problem, with one healthy node
// and one affected node. The alert must fire only for the affected node, only after the rule's
// delay, and only until the problem ends.
func TestPrometheusAlertsOfProblems(t *testing.T) {
	if os.Getenv("GREGOR_PROMETHEUS") == "" {
		t.Skip("needs promtool: run make web")
	}
	rules, err := filepath.Abs(problemAlertsFile)
	if err != nil {
		t.Fatal(err)
	}
	cases := fmt.Sprintf("rule_files: [%q]\nevaluation_interval: 1m\ntests:\n", rules)
	for _, d := range health.Kinds() {
		wait := int(math.Ceil(d.AlertAfter.Minutes()))
		cases += fmt.Sprintf(`  - interval: 1m
    input_series:
      - {series: 'gregor_problems{kind=%[1]q, severity=%[2]q, instance="sound"}', values: "0x%[3]d 0 0"}
      - {series: 'gregor_problems{kind=%[1]q, severity=%[2]q, instance="a"}', values: "0 2x%[3]d 0"}
    alert_rule_test:
      - {alertname: %[4]s, eval_time: %[3]dm, exp_alerts: []}
      - {alertname: %[4]s, eval_time: %[5]dm, exp_alerts: [{exp_labels: {kind: %[1]s, severity: %[6]s, instance: a}, exp_annotations: {summary: %[7]q, description: %[8]q, manual: %[10]q}}]}
      - {alertname: %[4]s, eval_time: %[9]dm, exp_alerts: []}
`, d.Kind, d.Severity, wait, alertOf(d.Kind), wait+1, alertSeverity(d.Severity), "a: "+d.Summary, d.Advice, wait+2, sectionOf(d.Kind))
	}
	file := filepath.Join(t.TempDir(), "cases.yml")
	if err := os.WriteFile(file, []byte(cases), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.CommandContext(t.Context(), "promtool", "test", "rules", file).CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}
