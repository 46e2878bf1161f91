package harness

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"runtime"
	"strings"
)

// Report holds the results of a benchmark run.
type Report struct {
	Machine Machine   `json:"machine"`
	Cases   []Outcome `json:"cases"`
}

// Machine describes the computer on which a report was measured.
type Machine struct {
	CPU    string `json:"cpu"`
	Cores  int    `json:"cores"`
	Kernel string `json:"kernel"`
	MemMB  int64  `json:"memory_mb"`
	Go     string `json:"go"`
}

func (m Machine) String() string {
	return fmt.Sprintf("%s, %d processors, %d GB of memory, Linux %s, %s.", m.CPU, m.Cores, (m.MemMB+512)/1024, m.Kernel, m.Go)
}

// ThisMachine describes the current computer.
func ThisMachine() Machine {
	m := Machine{Cores: runtime.NumCPU(), Go: runtime.Version()}
	field := func(path, key string) string {
		b, _ := os.ReadFile(path)
		for line := range strings.Lines(string(b)) {
			if k, v, ok := strings.Cut(line, ":"); ok && strings.TrimSpace(k) == key {
				return strings.TrimSpace(v)
			}
		}
		return ""
	}
	m.CPU = field("/proc/cpuinfo", "model name")
	release, _ := os.ReadFile("/proc/sys/kernel/osrelease")
	m.Kernel, _, _ = strings.Cut(strings.TrimSpace(string(release)), "-")
	fmt.Sscan(field("/proc/meminfo", "MemTotal"), &m.MemMB)
	m.MemMB >>= 10
	return m
}

// WriteFile writes the report as JSON, including the figures of each run.
func (r Report) WriteFile(path string) error {
	b, err := json.MarshalIndent(r, "", " ")
	if err != nil {
		return err
	}
	return os.WriteFile(path, append(b, '\n'), 0o644)
}

// These are the names of the servers that serve as baselines.
const (
	ApacheName = "apache"
	LimitName  = "limit"
)

// Table formats the results of the benchmark case as a Markdown table, with a row for each server.
func (o Outcome) Table() string {
	var b strings.Builder
	main := describe(o.Main)
	fmt.Fprintf(&b, "| %s | %s (least-most) |", o.Title, o.Main)
	line := "|---|---:|"
	peers := []string{}
	for _, p := range []string{ApacheName, LimitName} {
		if o.Column(p) != nil && len(o.Columns) > 1 {
			peers = append(peers, p)
			fmt.Fprintf(&b, " to %s |", p)
			line += "---:|"
		}
	}
	for _, name := range o.Show {
		fmt.Fprintf(&b, " %s |", name)
		line += "---:|"
	}
	b.WriteString("\n" + line + "\n")
	for _, c := range o.Columns {
		s := c.Spread(o.Main)
		fmt.Fprintf(&b, "| %s | %s (%s-%s) |", c.Server, main.show(s.Median), main.show(s.Least), main.show(s.Most))
		for _, p := range peers {
			fmt.Fprintf(&b, " %s |", ratio(s.Median, o.Column(p).Spread(o.Main).Median))
		}
		for _, name := range o.Show {
			m := c.Spread(name).Median
			b.WriteString(" " + describe(name).show(m))
			var to []string
			for _, p := range peers {
				if p != c.Server {
					to = append(to, ratio(m, o.Column(p).Spread(name).Median))
				}
			}
			if !math.IsNaN(m) && len(to) > 0 {
				fmt.Fprintf(&b, " (%s)", strings.Join(to, ", "))
			}
			b.WriteString(" |")
		}
		b.WriteString("\n")
	}
	for _, note := range o.Notes {
		fmt.Fprintf(&b, "\n%s\n", note)
	}
	return b.String()
}

// ratio formats a/b, or returns "" if the ratio is undefined.
func ratio(a, b float64) string {
	r := a / b
	switch {
	case math.IsNaN(r) || math.IsInf(r, 0):
		return ""
	case r >= 100:
		return fmt.Sprintf("%.0fx", r)
	case r >= 10:
		return fmt.Sprintf("%.1fx", r)
	}
	return fmt.Sprintf("%.2fx", r)
}
