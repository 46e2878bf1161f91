package harness

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// outcome returns a sample benchmark result, with three runs on each of three servers.
func outcome() Outcome {
	column := func(server string, rates, cpu [3]float64) Column {
		c := Column{Server: server}
		for i := range rates {
			c.Runs = append(c.Runs, Figures{Requests: rates[i], CPUperM: cpu[i]})
		}
		return c
	}
	return Outcome{
		Name: "small", Title: "small requests", Command: "build/bench", Main: Requests, Show: []string{CPUperM, P99}, Columns: []Column{
			column("apache", [3]float64{100, 90, 120}, [3]float64{40, 44, 36}),
			column("gregor", [3]float64{300, 250, 310}, [3]float64{10, 9, 11}),
			column("limit", [3]float64{600, 500, 650}, [3]float64{5, 6, 5}),
		},
	}
}

func TestTable(t *testing.T) {
	const want = `| small requests | requests/s (least-most) | to apache | to limit | server CPU s/million | p99 ms |
|---|---:|---:|---:|---:|---:|
| apache | 100 (90-120) | 1.00x | 0.17x | 40.0 (8.00x) |  |
| gregor | 300 (250-310) | 3.00x | 0.50x | 10.0 (0.25x, 2.00x) |  |
| limit | 600 (500-650) | 6.00x | 1.00x | 5.0 (0.12x) |  |
`
	if got := outcome().Table(); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestRatios(t *testing.T) {
	const want = `| | gregor | Apache Kafka | NATS | limit |
|---|---:|---:|---:|---:|
| produce | 1,200 requests/s | 12 |  | 0.50 |
| processor time | 10 s | 4.0 |  | 0.50 |
`
	one := outcome()
	for _, c := range one.Columns {
		for _, run := range c.Runs {
			run[Requests] *= 4
			if c.Server == "apache" {
				run[Requests] /= 4
			}
		}
	}
	lines := []Line{
		{Text: "produce", Case: "small", Figure: Requests, Unit: "requests/s"},
		{Text: "processor time", Case: "small", Figure: CPUperM, Unit: "s"},
		{Text: "not measured", Case: "large", Figure: MBps, Unit: "MB/s"},
	}
	peers := []Peer{{"apache", "Apache Kafka"}, {"nats", "NATS"}, {"limit", "limit"}}
	if got := Ratios(lines, []Outcome{one}, "gregor", peers); got != want {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestShort(t *testing.T) {
	for v, want := range map[float64]string{
		0.0919: "0.092", 1.09: "1.1", 9.96: "10", 23.7: "24", 999: "999", 224576.2: "224,576", 1234567: "1,234,567",
	} {
		if got := short(v); got != want {
			t.Errorf("%v: %s, not %s", v, got, want)
		}
	}
}

// Check divides gregor's result by that of the reference server "limit" in the same run. It must
// report a ratio that is a quarter worse than expected. The cases cover a figure for which lower is
// better (CPU) and one for which higher is better (requests).
func TestExpectation(t *testing.T) {
	for _, c := range []struct {
		figure string
		want   float64
		bad    bool
	}{{CPUperM, 2, false}, {CPUperM, 1.55, false}, {CPUperM, 1.45, true}, {Requests, 0.6, false}, {Requests, 0.7, true}} {
		lines := 0
		bad, err := Expectation{"small": {c.figure: c.want}}.Check([]Outcome{outcome()}, "gregor", func(string) { lines++ })
		if err != nil || (len(bad) == 1) != c.bad || lines != 1 {
			t.Errorf("%s expected %v: %v, %v, %d lines", c.figure, c.want, bad, err, lines)
		}
	}
	if _, err := (Expectation{"small": {MBps: 1}}).Check([]Outcome{outcome()}, "gregor", func(string) {}); err == nil {
		t.Error("a figure that was not measured is as expected")
	}
}

func TestRoundWithoutFigure(t *testing.T) {
	usual, stalled := Figures{CPUperGB: 1}, Figures{MBps: 0}
	for _, c := range []struct {
		runs []Figures
		bad  bool
	}{{[]Figures{usual, stalled, usual}, false}, {[]Figures{stalled, stalled, usual}, true}} {
		o := Outcome{Name: "large", Columns: []Column{{"gregor", c.runs}, {LimitName, []Figures{usual, usual, usual}}}}
		bad, err := Expectation{"large": {CPUperGB: 1}}.Check([]Outcome{o}, "gregor", func(string) {})
		if err != nil || (len(bad) == 1) != c.bad {
			t.Errorf("%v: %v, %v", c.runs, bad, err)
		}
	}
}

// A report is written to a file, read back, and merged with a newer report. Cases that were not
// measured again must be kept, and all cases must be in the requested order.
func TestReportFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "figures.json")
	if r, err := ReadReport(path); err != nil || len(r.Cases) != 0 {
		t.Errorf("a file that is not there: %+v, %v", r, err)
	}
	older := Report{Cases: []Outcome{{Name: "small", Title: "old"}, {Name: "tail"}}}
	if err := older.WriteFile(path); err != nil {
		t.Fatal(err)
	}
	read, err := ReadReport(path)
	if err != nil {
		t.Fatal(err)
	}
	merged := read.Merge(Report{Cases: []Outcome{{Name: "large"}, outcome()}}, []string{"large", "small", "tail"})
	var names []string
	for _, o := range merged.Cases {
		names = append(names, o.Name+" "+o.Title)
	}
	if got := strings.Join(names, ","); got != "large ,small small requests,tail " {
		t.Errorf("cases %q", got)
	}
	if err := os.WriteFile(path, []byte("{"), 0o644); err != nil {
		t.Fatal(err)
	}
	if _, err := ReadReport(path); err == nil || !strings.Contains(err.Error(), path) {
		t.Errorf("a broken file: %v", err)
	}
}

func TestDocument(t *testing.T) {
	const text = "above\n<!-- bench ratios -->\nold\n<!-- /bench -->\nbetween\n<!-- bench figures -->\n<!-- /bench -->\n"
	got, err := Document(text, "ratios", "new\n")
	if want := strings.Replace(text, "old", "\nnew\n", 1); err != nil || got != want {
		t.Errorf("%v, got\n%q\n%q", err, got, want)
	}
	again, err := Document(got, "ratios", "new")
	if err != nil || again != got {
		t.Errorf("the second time it is not the same: %v\n%s", err, again)
	}
	if _, err := Document(text, "absent", ""); err == nil {
		t.Error("a marker that is not there was found")
	}
}

// The table compares server "a" with server "b". A figure that only "a" has gets a row with empty
// cells. A figure that only "b" has gets no row.
func TestSideBySide(t *testing.T) {
	cases := []Outcome{{Name: "c", Columns: []Column{{"a", []Figures{{P50: 2, P99: 3}}}, {"b", []Figures{{P50: 8, P999: 9}}}}}}
	got := SideBySide([]Line{{"both", "c", P50, "ms"}, {"ours", "c", P99, "ms"}, {"theirs", "c", P999, "ms"}}, cases, "a", Peer{"b", "B"})
	want := "| | a | B | ratio |\n|---|---:|---:|---:|\n| both | 2.0 ms | 8.0 ms | 4.0 |\n| ours | 3.0 ms |  |  |\n"
	if got != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}
