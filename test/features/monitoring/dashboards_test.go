package monitoring

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"runtime"
	"slices"
	"strings"
	"testing"

	"gregor/test/kit"
)

const configDir = "../../../config/"

var shippedDashboards = []string{configDir + "grafana/cluster.json", configDir + "grafana/groups.json"}

// dashboard contains the fields of a Grafana dashboard that the tests use.
type dashboard struct {
	Templating struct{ List []variable }
	Panels     []panel
}

type variable struct {
	Name, Type, Query, Regex, AllValue string
	IncludeAll                         bool
}

type panel struct {
	ID                       int
	Type, Title, Description string
	Datasource               any
	GridPos                  struct{ X, Y, W, H int }
	Targets                  []struct{ Expr string }
	// If this panel is a collapsed row, Panels holds the panels inside it.
	Panels []panel
}

func readFile(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readDashboard(t *testing.T, path string) (d dashboard) {
	t.Helper()
	if err := json.Unmarshal([]byte(readFile(t, path)), &d); err != nil {
		t.Fatalf("%s: %v", path, err)
	}
	return d
}

// withQueries returns the panels that are not rows.
func withQueries(panels []panel) (all []panel) {
	for _, p := range panels {
		if p.Type == "row" {
			all = append(all, withQueries(p.Panels)...)
		} else if len(p.Targets) > 0 {
			all = append(all, p)
		}
	}
	return all
}

func TestDashboardsNeedNoPluginAndNoPanelHidesAnother(t *testing.T) {
	for _, path := range append([]string{tieredDashboard, mirrorsDashboard}, shippedDashboards...) {
		panels := readDashboard(t, path).Panels
		for i, p := range panels {
			if !slices.Contains([]string{"row", "stat", "table", "timeseries"}, p.Type) {
				t.Errorf("%s: %q has the type %s, want one that Grafana has built in", path, p.Title, p.Type)
			}
			if p.Type != "row" && (p.Description == "" || len(p.Targets) == 0 ||
				!strings.Contains(fmt.Sprint(p.Datasource), "${datasource}")) {
				t.Errorf("%s: %q needs a description, a query, and the data source that the user chooses", path, p.Title)
			}
			for _, earlier := range panels[:i] {
				a := earlier.GridPos
				b := p.GridPos
				if earlier.ID == p.ID || a.X < b.X+b.W && b.X < a.X+a.W && a.Y < b.Y+b.H && b.Y < a.Y+a.H {
					t.Errorf("%s: %q has the id or the place of %q", path, p.Title, earlier.Title)
				}
			}
		}
	}
}

// Dashboards and alert rules may use only metrics that a node exports. With a misspelled metric, an
// alert would never fire, and a panel that lists problems would always look healthy.
func TestDashboardsAndRulesUseOnlyMetricsThatANodeHas(t *testing.T) {
	t.Parallel()
	n := node{kit.Start(t, withTiering(t)), t}
	mirrorAnEmptyCluster(n)
	await("/metrics", []node{n}, "^# TYPE gregor_open_transactions ", "^# TYPE gregor_remote_cache_bytes ")
	page := get(http.DefaultClient, n.url()+"/metrics")
	name := regexp.MustCompile(`\b(?:gregor|kafka|process|jvm)_\w+`)
	others := []string{configDir + "prometheus-alerts.yml", configDir + "prometheus-strimzi.yml", tieredDashboard, mirrorsDashboard}
	for _, path := range append(others, shippedDashboards...) {
		for _, used := range name.FindAllString(readFile(t, path), -1) {
			if strings.HasPrefix(used, "process_") && runtime.GOOS != "linux" {
				continue
			}
			if !strings.Contains(page, "# TYPE "+strings.TrimSuffix(used, "_bucket")+" ") {
				t.Errorf("%s uses %s, which a node does not have", path, used)
			}
		}
	}
}

var (
	labelValues = regexp.MustCompile(`^label_values\((.*), (\w+)\)$`)
	queryResult = regexp.MustCompile(`^query_result\((.*)\)$`)
	variableUse = regexp.MustCompile(`\$[a-zA-Z_]\w*`)
)

// chosen maps each variable of a dashboard to its selected value.
type chosen map[string]string

// expand substitutes the dashboard variables in a query. It leaves an unknown variable unchanged,
// so that the query returns no data.
func (c chosen) expand(text string) string {
	return variableUse.ReplaceAllStringFunc(text, func(use string) string {
		if value, ok := c[use[1:]]; ok {
			return value
		}
		return use
	})
}

// options returns the values that Grafana would offer in the drop-down list of a dashboard
// variable.
func (p prometheus) options(v variable, values chosen) ([]string, error) {
	found := map[string]bool{}
	query := values.expand(v.Query)
	if m := labelValues.FindStringSubmatch(query); m != nil {
		all, err := p.query(m[1])
		if err != nil {
			return nil, err
		}
		for _, s := range all {
			found[s.Metric[m[2]]] = true
		}
	} else if m := queryResult.FindStringSubmatch(query); m != nil {
		all, err := p.query(m[1])
		if err != nil {
			return nil, err
		}
		pattern := regexp.MustCompile(strings.Trim(values.expand(v.Regex), "/"))
		for _, s := range all {
			for name, value := range s.Metric {
				if match := pattern.FindStringSubmatch(fmt.Sprintf("%s=%q", name, value)); match != nil {
					found[match[1]] = true
				}
			}
		}
	}
	delete(found, "")
	if len(found) == 0 {
		return nil, fmt.Errorf("variable %s has no values: %s", v.Name, query)
	}
	return slices.Sorted(maps.Keys(found)), nil
}

// fills waits until every query of a dashboard returns data, and returns the number of panels. The
// wanted map sets dashboard variables, and each value must be one that the dashboard offers. Other
// variables are set to All if possible, or else to their first option.
func (p prometheus) fills(path string, wanted chosen) int {
	p.t.Helper()
	d := readDashboard(p.t, path)
	values := chosen{"__rate_interval": "1m"}
	for _, v := range d.Templating.List {
		if v.Type != "query" {
			continue
		}
		var options []string
		kit.Eventually(p.t, func() (err error) {
			options, err = p.options(v, values)
			if want, ok := wanted[v.Name]; ok && err == nil && !slices.Contains(options, want) {
				return fmt.Errorf("%s: variable %s offers %q, want %q", path, v.Name, options, want)
			}
			return err
		})
		switch {
		case wanted[v.Name] != "":
			values[v.Name] = wanted[v.Name]
		case v.IncludeAll && v.AllValue != "":
			values[v.Name] = v.AllValue
		default:
			values[v.Name] = options[0]
		}
	}
	panels := withQueries(d.Panels)
	for _, panel := range panels {
		for _, target := range panel.Targets {
			if strings.Contains(panel.Description, "Empty while") {
				p.holds("last_over_time((" + values.expand(target.Expr) + ")[10m:1s])")
			} else if runtime.GOOS == "linux" || !strings.Contains(panel.Description, "Only on Linux") {
				p.holds(values.expand(target.Expr))
			}
		}
	}
	return len(panels)
}

// The time series of an error code appears only with the first errors, so rate() misses them. The
// dashboard must show them anyway. It must not show the old errors of a node that Prometheus
// scrapes for the first time.
func TestPrometheusShowsTheFirstErrorsOfAKind(t *testing.T) {
	needPrometheus(t)
	t.Parallel()
	panels := readDashboard(t, shippedDashboards[0]).Panels
	errors := panels[slices.IndexFunc(panels, func(p panel) bool { return p.Title == "Errors" })]
	query := chosen{"job": "j", "node": ".*", "__rate_interval": "1m"}.expand(errors.Targets[0].Expr)
	file := filepath.Join(t.TempDir(), "cases.yml")
	writeFile(t, file, fmt.Sprintf(`tests:
  - interval: 15s
    input_series:
      - {series: 'up{job="j", instance="old"}', values: "1x40"}
      - {series: 'up{job="j", instance="new"}', values: "_x20 1x20"}
      - {series: 'kafka_network_requestmetrics_errors_total{job="j", instance="old", request="R", error="E"}', values: "_x20 240x20"}
      - {series: 'kafka_network_requestmetrics_errors_total{job="j", instance="new", request="R", error="F"}', values: "_x20 999x20"}
    promql_expr_test:
      - {expr: &errors %q, eval_time: 6m, exp_samples: [{labels: '{request="R", error="E"}', value: 2}]}
      - {expr: *errors, eval_time: 9m, exp_samples: [{labels: '{error="none"}', value: 0}]}
`, query))
	promtool(t, "test", "rules", file)
}
