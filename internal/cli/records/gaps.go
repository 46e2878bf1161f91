package records

import (
	"errors"
	"fmt"
	"io"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/scan"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	registry "gregor/internal/registry/client"
)

var errNoRegistry = errors.New("no schema registry is known; add --registry URL, or use a profile that has one")

// gaps tells the user what the output of consume lacks.
type gaps struct {
	log           io.Writer
	beforeWarning func() error // beforeWarning prints the buffered records.
	// isRegistryGuessed means that nobody has named the registry, so it need not exist.
	isRegistryGuessed bool

	hasUndecoded bool
	hasUncertain bool
	isIncomplete bool
}

func (g *gaps) warn(format string, args ...any) {
	_ = g.beforeWarning() // The printer returns its error again for the next record.
	fmt.Fprintf(g.log, "WARN "+format+"\n", args...)
}

// skipped reports records that the scan has not read. Retention deletes records all the time, so
// deleted records are no failure.
func (g *gaps) skipped(err error) {
	g.isIncomplete = g.isIncomplete || !errors.Is(err, scan.ErrDeleted)
	g.warn("Records are left out: %s", tool.Explain(err))
}

func (g *gaps) waiting(err error) { g.warn("Still waiting for some records: %v", err) }

// undecoded reports the first key or value that could not be decoded. A filter cannot see into such
// data. That is a failure if the schema is lacking, and not if the data is bad.
func (g *gaps) undecoded(r *scan.Record, name string, p codec.Part, isFiltered bool) {
	err := p.Err
	isAbsent := g.isRegistryGuessed && errors.Is(err, registry.ErrNotThere)
	if err == nil || isAbsent && p.Format != "" {
		return
	}
	if isAbsent || errors.Is(err, codec.ErrNoRegistry) {
		err = errNoRegistry
	}
	mayMissMatches := isFiltered && p.LacksSchema()
	if !g.hasUndecoded || mayMissMatches && !g.isIncomplete {
		g.warn("Some records are not decoded, so the output and --where see only their bytes; --%s-as text accepts that. "+
			"The %[1]s at offset %d of partition %d: %s", name, r.Offset, r.Partition, client.ExplainRegistry(err))
	}
	g.hasUndecoded = true
	g.isIncomplete = g.isIncomplete || mayMissMatches
}

// uncertain reports the first record whose Protobuf type is a guess. The record's own mark is not
// enough, because a filter may leave the record out.
func (g *gaps) uncertain(r *scan.Record) {
	if !g.hasUncertain {
		g.warn("Some records have an uncertain Protobuf type, so --where may miss them. The first is at offset %d of partition %d. "+
			`Without --where, their member "@mayAlsoBe" names the other types.`, r.Offset, r.Partition)
	}
	g.hasUncertain = true
}

func (g *gaps) result() error {
	if g.isIncomplete {
		return errors.New("the output may be incomplete; see the warnings above")
	}
	return nil
}
