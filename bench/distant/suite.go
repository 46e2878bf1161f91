package distant

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"time"

	"gregor/bench/harness"
	"gregor/test/kit/namespace"
	"gregor/test/kit/reference"
)

// Settings are the conditions and sizes of the cases.
type Settings struct {
	RoundTrip  time.Duration
	SyncTime   time.Duration
	Partitions int      // in the cases about slow syncs
	CatchUpMB  int      // the size of the partition that catches up
	Extra      []string // key=value lines for all brokers
}

// Default has the settings that docs/performance.md describes.
var Default = Settings{RoundTrip: 30 * time.Millisecond, SyncTime: 10 * time.Millisecond, Partitions: 1000, CatchUpMB: 400}

// IsDefault reports whether the settings equal Default.
func (s Settings) IsDefault() bool { return fmt.Sprint(s) == fmt.Sprint(Default) }

// Suite is a list of cases.
type Suite struct {
	settings Settings
	cases    []benchmark
}

// benchmark is one case of a suite.
type benchmark struct {
	name      string
	roundTrip time.Duration // between the hosts
	measure   func(*run) error
	rows      []harness.Row // without their Case; the first row gives the case its title
	show      []string      // figures that have no row
}

// Rows returns the rows of the suite's table.
func (s Suite) Rows() (rows []harness.Row) {
	for _, b := range s.cases {
		rows = append(rows, harness.RowsOf(b.name, b.rows)...)
	}
	return rows
}

// Cases describes the suite's cases. Only Run can measure them.
func (s Suite) Cases() (cases []harness.Case) {
	for _, b := range s.cases {
		cases = append(cases, harness.CaseOf(b.name, b.rows, b.show))
	}
	return cases
}

// Download fetches Apache Kafka, if it is among the servers.
func (Suite) Download(ctx context.Context, _ harness.Options, servers []harness.Server) (err error) {
	if slices.Contains(servers, harness.Server(harness.Apache{})) {
		_, err = reference.Fetch(ctx, reference.Version)
	}
	return err
}

// Run measures the cases that the options choose. The process must be [namespace.Isolated].
func (s Suite) Run(ctx context.Context, o harness.Options, servers []harness.Server) ([]harness.Outcome, error) {
	if s.settings.RoundTrip <= 0 || s.settings.SyncTime <= 0 || s.settings.Partitions <= 0 || s.settings.CatchUpMB <= 0 {
		return nil, fmt.Errorf("the times and sizes must be above 0: %+v", s.settings)
	}
	network, err := namespace.NewNetwork(brokers + 1)
	if err != nil {
		return nil, err
	}
	defer network.Close()
	l := &lab{Settings: s.settings, network: network, tlsPort: o.Port + 10}
	keys, err := os.MkdirTemp("", "gregor-bench-keys-")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(keys)
	shared := harness.Shared{BeforeStart: l.reset, WarmUp: l.series(benchmark{roundTrip: l.RoundTrip, measure: warmUp})}
	if shared.Config, err = l.config(o.Port, keys); err != nil {
		return nil, err
	}
	// The round trip only ever shrinks, because connections adapt slowly to a longer one.
	s.cases = slices.Clone(s.cases)
	slices.SortStableFunc(s.cases, func(a, b benchmark) int { return cmp.Compare(b.roundTrip, a.roundTrip) })
	shared.Cases = s.Cases()
	for i, b := range s.cases {
		shared.Cases[i].Series = l.series(b)
	}
	return shared.Run(ctx, o, servers)
}
