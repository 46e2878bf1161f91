package storage

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"runtime"
	"slices"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/cli/tool"
	"gregor/internal/config"
	"gregor/internal/storage/log/logdirs"
)

func CheckCommand() tool.Command {
	return tool.Command{Name: "check", Summary: "Check the files of log directories while the broker is stopped.", Build: buildCheck}
}

type checkFlags struct {
	*tool.Flags
	config, workers *tool.Flag
}

func buildCheck(flags *tool.Flags) tool.Action {
	flags.About = "Verifies the log directories of a broker that is stopped: each batch's checksum, size and offsets, and whether indexes, snapshots and checkpoints fit. It changes nothing.\n" +
		"Exit code 1: records are damaged. Exit code 0: no records are damaged, and the next start repairs whatever else is wrong."
	flags.Examples = []string{
		"gregor check /tmp/kafka-logs",
		"gregor check --config config/server.properties",
		"gregor check data --output json",
	}
	flags.TakesWords()
	flags.Arguments = "[DIRECTORY...]"
	f := &checkFlags{Flags: flags}
	f.config = f.String("config", "file", "The broker's properties file: its log.dirs and metadata.log.dir are verified.")
	f.workers = f.Int("workers", "number", "How many partitions to read at the same time.").Default(fmt.Sprint(runtime.NumCPU()))
	f.Output()
	return f.run
}

func (f *checkFlags) dirs() ([]string, error) {
	dirs := f.Rest
	if f.config.Seen() {
		props, err := config.ReadProperties(f.config.Value())
		if err != nil {
			return nil, err
		}
		values, _, err := config.ParseBroker(props)
		if err != nil {
			return nil, err
		}
		dirs = append(dirs, values.Directories()...)
	}
	if len(dirs) == 0 {
		return nil, tool.Usagef("name the directories to verify, or --config FILE")
	}
	return dirs, nil
}

// checkFinding is the JSON form of a logdirs.Finding.
type checkFinding struct {
	// Severity is "damaged", "torn" for an incomplete write that the next start removes, or
	// "remade" for a file that the broker can rebuild from the records.
	Severity  string `json:"severity"`
	Topic     string `json:"topic,omitempty"`
	Partition int32  `json:"partition"`
	File      string `json:"file"`
	Position  int64  `json:"position"` // byte position in File, or -1 if unknown
	Offset    int64  `json:"offset"`   // record offset, or -1 if unknown
	Problem   string `json:"problem"`
}

func (c checkFinding) String() string {
	s := c.Severity + ": " + c.File
	if c.Offset >= 0 {
		s += fmt.Sprintf(", offset %d", c.Offset)
	}
	if c.Position >= 0 {
		s += fmt.Sprintf(", position %d", c.Position)
	}
	return s + ": " + c.Problem
}

func (f *checkFlags) run(ctx context.Context, io tool.IO) error {
	dirs, err := f.dirs()
	if err != nil {
		return err
	}
	began := time.Now()
	findings := []checkFinding{}
	var sum logdirs.Checked
	for _, dir := range dirs {
		one, err := logdirs.Check(ctx, vfs.OS{}, dir, f.workers.Int(), func(found logdirs.Finding) {
			findings = append(findings, checkFinding{
				found.Severity.String(), found.Topic, found.Partition, found.File, found.Position, found.Offset, found.Problem,
			})
		})
		var locked *vfs.LockedError
		switch {
		case errors.As(err, &locked):
			return fmt.Errorf("%w; stop the broker first: its files change while they are read", err)
		case errors.Is(err, fs.ErrNotExist):
			return fmt.Errorf("%s: no such directory", dir)
		case err != nil:
			return err
		}
		sum.Add(one)
	}
	slices.SortFunc(findings, func(a, b checkFinding) int {
		return cmp.Or(cmp.Compare(a.File, b.File), cmp.Compare(a.Position, b.Position))
	})
	if f.JSON() {
		err = tool.PrintJSON(io.Out, map[string]any{
			"partitions": sum.Partitions,
			"segments":   sum.Segments,
			"batches":    sum.Batches,
			"bytes":      sum.Bytes,
			"findings":   findings,
		})
	} else {
		err = printCheck(io, findings, sum, time.Since(began))
	}
	if err == nil && slices.ContainsFunc(findings, func(c checkFinding) bool { return c.Severity == logdirs.Lost.String() }) {
		return tool.Exit(1)
	}
	return err
}

// advice explains the consequences of each severity to the user.
var advice = []struct{ severity, text string }{
	{logdirs.Lost.String(),
		"Damaged records are not served: the broker repairs them from another replica in sync, or answers KAFKA_STORAGE_ERROR for them; if it took the replica offline when it started, and another replica is intact, delete the partition's directory here, and the broker copies that replica."},
	{logdirs.Cut.String(), "A crash can leave a torn tail; the next start cuts it off."},
	{logdirs.Remade.String(), "Files marked as remade are derived from the records; the broker rebuilds them."},
}

func printCheck(io tool.IO, findings []checkFinding, sum logdirs.Checked, took time.Duration) error {
	for _, c := range findings {
		fmt.Fprintln(io.Out, c)
	}
	for _, a := range advice {
		if slices.ContainsFunc(findings, func(c checkFinding) bool { return c.Severity == a.severity }) {
			fmt.Fprintln(io.Out, a.text)
		}
	}
	_, err := fmt.Fprintf(io.Out, "Verified %d partitions, %d segments, %d batches, %.1f MB in %.1f s: %d findings.\n",
		sum.Partitions, sum.Segments, sum.Batches, float64(sum.Bytes)/1e6, took.Seconds(), len(findings))
	return err
}
