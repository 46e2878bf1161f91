package records

import (
	"errors"
	"fmt"
	"io"

	"gregor/internal/admin/records/codec"
	"gregor/internal/admin/records/filter"
	"gregor/internal/admin/records/scan"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

var errNoRegistry = errors.New("no schema registry is known; add --registry URL, or use a profile that has one")

// gaps tells the user what the output of consume lacks.
type gaps struct {
	log           io.Writer
	beforeWarning func() error   // beforeWarning prints the buffered records.
	filter        *filter.Filter // filter may be nil.
	printsKeys    bool

	hasUndecoded bool
	hasUncertain bool
	hasGuessed   map[string]bool // hasGuessed is indexed by "key" or "value".
	hasDecided   bool            // hasDecided means that a guessed type has decided the filter.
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

// check reports what the decoder does not know about a key or value. name is "key" or "value".
func (g *gaps) check(r *scan.Record, name string, p *codec.Part) {
	if p.IsUncertain && g.filter.Reads(name) {
		g.uncertain(r)
		g.isIncomplete = true
	}
	if p.Err == nil && !p.MayHaveSchema {
		return
	}
	if name == "key" && !g.printsKeys && !g.filter.Reads(name) {
		return
	}
	// A filter cannot see into data that is not decoded. That is a failure if the schema is
	// lacking, and not if the data is bad.
	mayMissMatches := (p.MayHaveSchema || p.MissingSchema() != nil) && g.filter.Reads(name)
	switch {
	case p.MayHaveSchema:
		g.guessed(r, name, p.Format)
	case p.Err != nil && (!g.hasUndecoded || mayMissMatches && !g.isIncomplete):
		g.undecoded(r, name, p.Err)
	}
	g.isIncomplete = g.isIncomplete || mayMissMatches
}

func (g *gaps) undecoded(r *scan.Record, name string, err error) {
	if errors.Is(err, codec.ErrNoRegistry) {
		err = errNoRegistry
	}
	g.warn("Some records are not decoded, so the output and --where see only their bytes. If you want the bytes, give --%s-as text. "+
		"The %[1]s at offset %d of partition %d: %s", name, r.Offset, r.Partition, client.ExplainRegistry(err))
	g.hasUndecoded = true
}

// guessed reports the first key, and the first value, that may be data with a schema.
func (g *gaps) guessed(r *scan.Record, name, format string) {
	if !g.hasGuessed[name] {
		g.warn("Some %ss are read as %s, but may have a schema. The first is at offset %d of partition %d. "+
			"Give --%[1]s-as %[2]s if they have no schema, or else --registry URL.", name, format, r.Offset, r.Partition)
	}
	g.hasGuessed[name] = true
}

// decidedByGuess reports the first record that the filter would treat otherwise with another type
// for its key or value. The name is "key" or "value".
func (g *gaps) decidedByGuess(r *scan.Record, name string) {
	if !g.hasDecided {
		g.warn("Whether --where finds a record depends on the type of its %s, which is only guessed. Give the type with --%[1]s-as. "+
			"The first such record is at offset %d of partition %d.", name, r.Offset, r.Partition)
	}
	g.hasDecided = true
	g.isIncomplete = true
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
