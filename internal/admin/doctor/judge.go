package doctor

import (
	"fmt"
	"maps"
	"slices"
)

// The names of the checks. Scripts rely on them.
const (
	checkListeners    = "listeners"
	checkFenced       = "fenced-brokers"
	checkQuorum       = "quorum"
	checkHealth       = "health"
	checkProblems     = "problems"
	checkRefusals     = "refusals"
	checkOffline      = "offline-partitions"
	checkReplicas     = "replicas"
	checkMinISR       = "min-insync-replicas"
	checkDisks        = "disks"
	checkTiered       = "tiered-storage" // This check runs only if there are tiered topics.
	checkMirrors      = "mirrors"        // This check runs only if there are mirrors.
	checkBalance      = "balance"
	checkGroups       = "groups"
	checkTransactions = "transactions"
	checkSettings     = "settings"
	checkClocks       = "clocks"
	checkFiles        = "file-limits"

	inBundle = "bundle" // inBundle is a pseudo-check that records what a support bundle lacks.
)

// Status is the severity of a finding, or the outcome of a check.
type Status string

// The statuses.
const (
	StatusOK         Status = "ok"
	StatusNote       Status = "note" // The condition may well be intended.
	StatusNotChecked Status = "not checked"
	StatusWarning    Status = "warning" // a risk, or something that needs a look
	StatusError      Status = "error"   // clients fail now, or are about to
)

// Rank orders statuses by urgency. A higher rank is more urgent.
func (s Status) Rank() int {
	return slices.Index([]Status{StatusOK, StatusNote, StatusNotChecked, StatusWarning, StatusError}, s)
}

// Report is the outcome of all checks.
type Report struct {
	ClusterID string    `json:"clusterId"`
	Brokers   int       `json:"brokers"`
	Topics    int       `json:"topics"`
	Checks    []Result  `json:"checks"`
	CopyLags  []copyLag `json:"copyLag,omitempty"`
	Bundle    *Bundle   `json:"-"` // nil without Options.ForBundle
}

// Result is the outcome of one check.
type Result struct {
	Name       string    `json:"name"`
	Status     Status    `json:"status"`
	Findings   []Finding `json:"findings"`
	NotChecked []string  `json:"notChecked"`
}

// Finding describes a problem and its remedy. Users paste Advice into a shell, so it must not
// contain names that clients can choose, such as those of topics or groups.
type Finding struct {
	Severity Status   `json:"severity"`
	Problem  string   `json:"problem"`
	Affected []string `json:"affected,omitempty"`
	Advice   string   `json:"advice"`
	Targets  Targets  `json:"-"`
}

type findings []Finding

func (all *findings) add(severity Status, problem, advice string) {
	*all = append(*all, Finding{Severity: severity, Problem: problem, Advice: advice})
}

// addFor adds one finding that lists the affected items in lines. It adds nothing if lines is
// empty.
func (all *findings) addFor(lines []string, severity Status, problem, advice string) {
	all.addAbout(affected{lines: lines}, severity, problem, advice)
}

// addAbout adds one finding that lists the affected items, and also records them as the finding's
// Targets.
func (all *findings) addAbout(a affected, severity Status, problem, advice string) {
	if len(a.lines) > 0 {
		*all = append(*all, Finding{severity, problem, a.lines, advice, a.Targets})
	}
}

// addNaming adds a finding whose problem text already names what is affected. So the finding gets
// no separate list of affected items.
func (all *findings) addNaming(targets Targets, severity Status, problem, advice string) {
	*all = append(*all, Finding{Severity: severity, Problem: problem, Advice: advice, Targets: targets})
}

func judge(f *facts) Report {
	r := Report{ClusterID: f.ClusterID, Brokers: len(f.Brokers), Topics: len(f.Topics), CopyLags: copyLags(f)}
	for _, check := range []struct {
		name  string
		judge func(*facts) findings
	}{
		{checkListeners, judgeListeners},
		{checkFenced, judgeFenced},
		{checkQuorum, judgeQuorum},
		{checkHealth, judgeHealth},
		{checkProblems, judgeProblems},
		{checkRefusals, judgeRefusals},
		{checkOffline, judgeOffline},
		{checkReplicas, judgeReplicas},
		{checkMinISR, judgeMinISR},
		{checkDisks, judgeDisks},
		{checkTiered, judgeTiered},
		{checkMirrors, judgeMirrors},
		{checkBalance, judgeBalance},
		{checkGroups, judgeGroups},
		{checkTransactions, judgeTransactions},
		{checkSettings, judgeSettings},
		{checkClocks, judgeClocks},
		{checkFiles, judgeFiles},
	} {
		if check.name == checkTiered && !slices.ContainsFunc(f.Topics, (*topic).tiered) || check.name == checkMirrors && !f.hasMirrors() {
			continue
		}
		c := Result{check.name, StatusOK, append([]Finding{}, check.judge(f)...), gapsOf(f, check.name)}
		slices.SortStableFunc(c.Findings, func(a, b Finding) int { return b.Severity.Rank() - a.Severity.Rank() })
		if len(c.NotChecked) > 0 {
			c.Status = StatusNotChecked
		}
		if len(c.Findings) > 0 && c.Findings[0].Severity.Rank() > c.Status.Rank() {
			c.Status = c.Findings[0].Severity
		}
		r.Checks = append(r.Checks, c)
	}
	return r
}

// gapsOf returns one line for each reason why a check is incomplete.
func gapsOf(f *facts, check string) []string {
	subjects := map[string][]string{}
	for _, g := range f.gaps {
		if g.check == check {
			subjects[g.reason] = append(subjects[g.reason], g.subject)
		}
	}
	lines := []string{}
	for _, reason := range slices.Sorted(maps.Keys(subjects)) {
		if who := slices.Compact(slices.Sorted(slices.Values(subjects[reason]))); who[0] != "" {
			reason = fmt.Sprintf("%s: %s", some(who), reason)
		}
		lines = append(lines, reason+".")
	}
	return lines
}

// Count counts the findings of one severity.
func (r Report) Count(severity Status) (n int) {
	for _, c := range r.Checks {
		for _, f := range c.Findings {
			if f.Severity == severity {
				n++
			}
		}
	}
	return n
}

// Incomplete counts the checks that could not run completely.
func (r Report) Incomplete() (n int) {
	for _, c := range r.Checks {
		if len(c.NotChecked) > 0 {
			n++
		}
	}
	return n
}
