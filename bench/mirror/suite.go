package mirror

import (
	"context"
	"fmt"
	"slices"
	"time"

	h "gregor/bench/harness"
	"gregor/test/kit/namespace"
	"gregor/test/kit/reference"
)

// Prefix begins the name of each case.
const Prefix = "mirror-"

const (
	roundTrip = 60 * time.Millisecond
	// delayGoal allows for a record that just misses a fetch. It waits a round trip for the next
	// one, and then crosses the link.
	delayGoal = roundTrip*3/2 + 20*time.Millisecond
)

// MirrorMaker is the column of the table for MirrorMaker 2 with Apache Kafka as its target.
var MirrorMaker = h.Peer{Server: h.ApacheName, Title: "MirrorMaker 2"}

// Suite is the list of cases.
type Suite struct {
	Extra []string // key=value lines for all brokers
}

// benchmark is one case of the suite.
type benchmark struct {
	name    string
	source  source
	brokers int // of the target
	// isCompared is set if MirrorMaker 2 is measured too.
	isCompared bool
	measure    func(*run) error
	rows       []h.Row // without their Case; the first row gives the case its title
	show       []string
}

var benchmarks = []benchmark{
	{name: "cpu", isCompared: true, measure: processorTime, show: []string{h.MBps}, rows: []h.Row{
		h.Compared("processor time for 1 GB of lz4 batches, with the target", h.CPUperGB, "s", 5),
	}},
	catchUpCase("catch-up-1", 1, distantGregor, "one partition catches up", 0.8),
	catchUpCase("catch-up-32", 32, distantGregor, "32 partitions catch up", 0.8),
	catchUpCase("apache-1", 1, distantApache, "one partition of Apache Kafka", 0),
	catchUpCase("apache-32", 32, distantApache, "32 partitions of Apache Kafka", 0.8),
	catchUpCase("apache-tuned-1", 1, tunedApache, "one partition of Apache Kafka with `socket.send.buffer.bytes=-1`", 0.8),
	{name: "delay", source: distantGregor, isCompared: true, measure: delay, show: []string{h.Deliver50}, rows: []h.Row{
		h.Bounded("delay of a record at 2,000 records/s, p99", h.Deliver99, "ms", h.Ms(delayGoal)),
	}},
	besideCase("beside-backlog", "none", "the same while a new topic of 32 partitions fills the link"),
	besideCase("beside-limited", "30MB", "the same with `--rate 30MB`"),
	{name: "failover", source: distantGregor, brokers: 3, measure: failover, show: []string{commandSeconds}, rows: []h.Row{
		h.Bounded("failover of 1,000 partitions, until each has taken a record", seconds, "s", 5),
	}},
	{name: "idle", measure: idle, show: []string{h.Cores, h.RSS, statusSeconds}, rows: []h.Row{
		h.Bounded("10,000 idle partitions: more processor time than without a mirror", moreCPU, "% of a core", 2),
		h.Bounded("more memory", moreMemory, "MB", 100),
		h.Plain("more processor time at the source", moreSourceCPU, "% of a core"),
	}},
	{name: "rate", source: distantGregor, measure: rateLimit, rows: []h.Row{
		h.Bounded("the rate differs from its limit, which changes from 20 to 5 to 10 MB/s, by at most", rateError, "%", 10),
	}},
}

// catchUpCase returns a case that must reach a share of a TCP copy, unless share is 0.
func catchUpCase(name string, partitions int, from source, text string, share float64) benchmark {
	ofTCP := h.Plain("the same, as a share of a plain TCP copy", h.OfTCP, "")
	if share > 0 {
		ofTCP.Bound = &share
	}
	return benchmark{
		name: name, source: from, isCompared: !from.isApache, measure: catchUp(partitions),
		rows: []h.Row{h.Plain(text, h.MBps, h.MBps), ofTCP}, show: []string{tcpMBps},
	}
}

func besideCase(name, rate, text string) benchmark {
	return benchmark{
		name: name, source: distantGregor, measure: func(r *run) error { return besideBacklog(r, rate) },
		rows: []h.Row{h.Plain(text, h.Deliver99, "ms")}, show: []string{h.Deliver50, h.MBps},
	}
}

// Rows returns the rows of the suite's table.
func (Suite) Rows() (rows []h.Row) {
	for _, b := range benchmarks {
		rows = append(rows, h.RowsOf(Prefix+b.name, b.rows)...)
	}
	return rows
}

// Cases describes the suite's cases. Only Run can measure them.
func (Suite) Cases() (cases []h.Case) {
	for _, b := range benchmarks {
		c := h.CaseOf(Prefix+b.name, b.rows, b.show)
		c.Production = true
		cases = append(cases, c)
	}
	return cases
}

// Download fetches Apache Kafka and MirrorMaker 2, if the chosen cases and servers need them.
func (Suite) Download(ctx context.Context, o h.Options, servers []h.Server) (err error) {
	isCompared := slices.Contains(servers, h.Server(h.Apache{}))
	if isCompared {
		_, err = fetchMirrorMaker(ctx)
	}
	hasApacheSource := slices.ContainsFunc(benchmarks, func(b benchmark) bool {
		return b.source.isApache && o.Cases.MatchString(Prefix+b.name)
	})
	if err == nil && (isCompared || hasApacheSource) {
		_, err = reference.Fetch(ctx, reference.Version)
	}
	return err
}

// Run measures the cases that the options choose. The process must be [namespace.Isolated].
func (s Suite) Run(ctx context.Context, o h.Options, servers []h.Server) (outcomes []h.Outcome, err error) {
	network, err := namespace.NewNetwork(2)
	if err != nil {
		return nil, err
	}
	defer network.Close()
	if err := network.SetRoundTrip(roundTrip); err != nil {
		return nil, err
	}
	l := &lab{network: network, near: network.Hosts[0], distant: network.Hosts[1], extra: s.Extra}
	cases := s.Cases()
	for i, b := range benchmarks {
		cases[i].Config = l.config(l.near, o.Port, b.brokers)
		cases[i].Config.Extra = append(cases[i].Config.Extra, fmt.Sprint("default.replication.factor=", max(b.brokers, 1)))
		cases[i].Series = l.series(b)
		for _, server := range servers {
			if b.isCompared || server.Name() != h.ApacheName {
				cases[i].Only = append(cases[i].Only, server.Name())
			}
		}
	}
	cases = slices.DeleteFunc(cases, func(c h.Case) bool { return c.Only == nil })
	err = h.Run(ctx, o, servers, cases, func(out h.Outcome) error {
		outcomes = append(outcomes, out)
		return nil
	})
	return outcomes, err
}
