package doctor

import (
	"fmt"
	"maps"
	"slices"

	"gregor/internal/cli/tool"
)

// The names of the checks. Scripts rely on them.
const (
	checkListeners    = "listeners"
	checkFenced       = "fenced-brokers"
	checkQuorum       = "quorum"
	checkHealth       = "health"
	checkProblems     = "problems"
	checkOffline      = "offline-partitions"
	checkReplicas     = "replicas"
	checkMinISR       = "min-insync-replicas"
	checkDisks        = "disks"
	checkTiered       = "tiered-storage" // only in a cluster with tiered topics
	checkBalance      = "balance"
	checkGroups       = "groups"
	checkTransactions = "transactions"
	checkSettings     = "settings"
	checkClocks       = "clocks"
	checkFiles        = "file-limits"

	inBundle = "bundle" // not a check: its gaps are what a bundle lacks
)

type status string

const (
	statusOK         status = "ok"
	statusNote       status = "note" // may well be intended
	statusNotChecked status = "not checked"
	statusWarning    status = "warning" // a risk, or something that needs a look
	statusError      status = "error"   // clients fail now, or are about to
)

func (s status) rank() int {
	return slices.Index([]status{statusOK, statusNote, statusNotChecked, statusWarning, statusError}, s)
}

type report struct {
	ClusterID string    `json:"clusterId"`
	Brokers   int       `json:"brokers"`
	Topics    int       `json:"topics"`
	Checks    []result  `json:"checks"`
	CopyLags  []copyLag `json:"copyLag,omitempty"`
}

type result struct {
	Name       string    `json:"name"`
	Status     status    `json:"status"`
	Findings   []finding `json:"findings"`
	NotChecked []string  `json:"notChecked"`
}

// finding is a problem, and what to do. Advice has no names from the cluster, because people paste it into a shell.
type finding struct {
	Severity status   `json:"severity"`
	Problem  string   `json:"problem"`
	Affected []string `json:"affected,omitempty"`
	Advice   string   `json:"advice"`
}

type findings []finding

func (all *findings) add(severity status, problem, advice string) {
	*all = append(*all, finding{Severity: severity, Problem: problem, Advice: tool.Advice(advice)})
}

// addFor adds one finding for all that is affected, or none if nothing is.
func (all *findings) addFor(affected []string, severity status, problem, advice string) {
	if len(affected) > 0 {
		*all = append(*all, finding{severity, problem, affected, advice})
	}
}

func judge(f *facts) report {
	r := report{ClusterID: f.ClusterID, Brokers: len(f.Brokers), Topics: len(f.Topics), CopyLags: copyLags(f)}
	for _, check := range []struct {
		name  string
		judge func(*facts) findings
	}{
		{checkListeners, judgeListeners},
		{checkFenced, judgeFenced},
		{checkQuorum, judgeQuorum},
		{checkHealth, judgeHealth},
		{checkProblems, judgeProblems},
		{checkOffline, judgeOffline},
		{checkReplicas, judgeReplicas},
		{checkMinISR, judgeMinISR},
		{checkDisks, judgeDisks},
		{checkTiered, judgeTiered},
		{checkBalance, judgeBalance},
		{checkGroups, judgeGroups},
		{checkTransactions, judgeTransactions},
		{checkSettings, judgeSettings},
		{checkClocks, judgeClocks},
		{checkFiles, judgeFiles},
	} {
		if check.name == checkTiered && !slices.ContainsFunc(f.Topics, (*topic).tiered) {
			continue
		}
		c := result{check.name, statusOK, append([]finding{}, check.judge(f)...), gapsOf(f, check.name)}
		slices.SortStableFunc(c.Findings, func(a, b finding) int { return b.Severity.rank() - a.Severity.rank() })
		if len(c.NotChecked) > 0 {
			c.Status = statusNotChecked
		}
		if len(c.Findings) > 0 && c.Findings[0].Severity.rank() > c.Status.rank() {
			c.Status = c.Findings[0].Severity
		}
		r.Checks = append(r.Checks, c)
	}
	return r
}

// gapsOf has one line for each reason why a check is incomplete.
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

// findings counts those of one severity.
func (r report) findings(severity status) (n int) {
	for _, c := range r.Checks {
		for _, f := range c.Findings {
			if f.Severity == severity {
				n++
			}
		}
	}
	return n
}

// incomplete counts the checks with gaps.
func (r report) incomplete() (n int) {
	for _, c := range r.Checks {
		if len(c.NotChecked) > 0 {
			n++
		}
	}
	return n
}
