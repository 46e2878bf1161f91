package metrics

import (
	"slices"
	"strings"
	"sync"
)

// Metric describes a metric. The description is the same on a [Page] and in the manual.
type Metric struct {
	Name   string
	Type   string
	Unit   string
	Labels string // the names of the labels in their order, separated by spaces
	// Help explains the metric in full sentences, and lists the values of a label that has only a
	// few. It must contain no line break, backslash or double quote, which would need escapes.
	Help string
}

// publicLabels have values that say nothing about topics, groups, users or clients. A new label is
// hidden until it is listed here.
var publicLabels = strings.Fields(`area commit current_state destination dir error from gc kind listener logDirectory outcome quantile
	reason request severity stage state type version`)

func (m *Metric) hasNames() bool {
	return slices.ContainsFunc(strings.Fields(m.Labels), func(label string) bool { return !slices.Contains(publicLabels, label) })
}

// These are the types of metrics.
const (
	gauge     = "gauge"
	counter   = "counter"   // its name ends with _total
	histogram = "histogram" // its series are added with Family.Times
	summary   = "summary"
)

// Subject is a group of related metrics.
type Subject struct {
	Title   string
	About   string // which servers report these metrics, and when
	Metrics []Metric
}

// Catalog returns every metric that a server can report, in the order of the manual. After a
// change, run `go test ./test/docs/reference -update`.
func Catalog() []Subject {
	return []Subject{
		problemsSubject(), clusterSubject(), replicationSubject(), partitionsSubject(), trafficSubject(), groupsSubject(),
		transactionsSubject(), requestsSubject(), securitySubject(), clientsSubject(), disksSubject(), compactionSubject(),
		tieredTopicsSubject(), tieredBrokerSubject(), mirrorsSubject(), backupSubject(),
		schemasSubject(), quorumSubject(), processSubject(),
		zookeeperSubject(),
	}
}

var metricsByName = sync.OnceValue(func() map[string]*Metric {
	all := map[string]*Metric{}
	for _, subject := range Catalog() {
		for i, m := range subject.Metrics {
			all[m.Name] = &subject.Metrics[i]
		}
	}
	return all
})
