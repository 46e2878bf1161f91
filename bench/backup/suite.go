package backup

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"

	h "gregor/bench/harness"
	"gregor/test/kit/reference"
)

// Prefix begins the name of each case.
const Prefix = "backup-"

const (
	// diskBytesPerSecond is what a fast cloud disk takes. A disk that is only memory would compare
	// processor time: the plain copy stays within the kernel, and has neither a socket nor a
	// checksum.
	diskBytesPerSecond = 400_000_000

	shareGoal  = 0.7
	memoryGoal = 300
	growthGoal = 1.1
)

// The figures, beside harness.SaveShare and harness.LoadShare.
const (
	saveMBps     = "backup MB/s"
	loadMBps     = "restore MB/s"
	uploadMBps   = "copy to the store MB/s"
	downloadMBps = "copy from the store MB/s"
	saveSeconds  = "backup s"
	loadSeconds  = "restore s"
	saveCPU      = "backup CPU s"
	loadCPU      = "restore CPU s"
	saveMemory   = "backup peak MB"
	loadMemory   = "restore peak MB"
	growth       = "written / new bytes"
)

// Suite is the list of cases.
type Suite struct {
	Extra []string // key=value lines for all brokers

	disk *diskLimit
}

// benchmark is one case of the suite.
type benchmark struct {
	name, text                    string
	partitions, smallPartitions   int // smallPartitions replaces partitions with -small, unless it is 0
	megabytes, smallMegabytes     int
	isS3, isEncrypted, fromApache bool
	// isCompared is set if a plain copy is measured too. The other cases are about memory, and have
	// one round.
	isCompared bool
	// hasFastDisk leaves the disk as fast as it is. The speed has no goal then.
	hasFastDisk bool
}

var benchmarks = []benchmark{
	compared(benchmark{name: "directory-1", text: "a directory, 1 partition", partitions: 1}),
	compared(benchmark{name: "directory-32", text: "a directory, 32 partitions", partitions: 32}),
	compared(benchmark{name: "directory-key", text: "a directory, 32 partitions, encrypted", partitions: 32, isEncrypted: true}),
	compared(benchmark{name: "apache", text: "a directory, 32 partitions of Apache Kafka", partitions: 32, fromApache: true}),
	compared(benchmark{name: "s3-1", text: "S3, 1 partition", partitions: 1, isS3: true}),
	compared(benchmark{name: "s3-32", text: "S3, 32 partitions", partitions: 32, isS3: true}),
	compared(benchmark{name: "s3-key", text: "S3, 32 partitions, encrypted", partitions: 32, isS3: true, isEncrypted: true}),
	compared(benchmark{name: "fast-directory", text: "a directory, 32 partitions, disk not limited", partitions: 32, hasFastDisk: true}),
	compared(benchmark{name: "fast-s3", text: "S3, 32 partitions, disk not limited", partitions: 32, isS3: true, hasFastDisk: true}),
	{name: "large", text: "S3, 32 partitions, encrypted, 5 GB", partitions: 32, megabytes: 5000, smallMegabytes: 1000,
		isS3: true, isEncrypted: true},
	// One request cannot create a topic of 10,000 partitions.
	{name: "partitions", text: "a directory, 9,900 partitions of 10 kB", partitions: 9900, smallPartitions: 1000,
		megabytes: 100, smallMegabytes: 10},
}

func compared(b benchmark) benchmark {
	b.isCompared = true
	b.megabytes = 500
	b.smallMegabytes = 300
	return b
}

func (b benchmark) rows() []h.Row {
	first := []h.Row{h.Plain(b.text+": backup", saveSeconds, "s"), h.Plain("restore", loadSeconds, "s")}
	if b.isCompared {
		first = []h.Row{
			h.Bounded(b.text+": speed of a backup, as a share of a plain copy", h.SaveShare, "", shareGoal),
			h.Bounded("of a restore", h.LoadShare, "", shareGoal),
		}
	}
	if b.hasFastDisk {
		first = []h.Row{h.Plain(first[0].Text, h.SaveShare, ""), h.Plain(first[1].Text, h.LoadShare, "")}
	}
	return append(first,
		h.Bounded("peak memory of the backup", saveMemory, "MB", memoryGoal),
		h.Bounded("of the restore", loadMemory, "MB", memoryGoal),
		h.Bounded("bytes that a second backup writes for a new byte", growth, "", growthGoal))
}

// Rows returns the rows of the suite's table.
func (Suite) Rows() (rows []h.Row) {
	for _, b := range benchmarks {
		rows = append(rows, h.RowsOf(Prefix+b.name, b.rows())...)
	}
	return rows
}

// Cases describes the suite's cases.
func (s Suite) Cases() (cases []h.Case) {
	for _, b := range benchmarks {
		c := h.CaseOf(Prefix+b.name, b.rows(), []string{saveMBps, uploadMBps, loadMBps, downloadMBps, saveCPU, loadCPU})
		c.Production = true
		c.Config.Extra = s.Extra
		c.Series = func(ctx context.Context, t *h.Target) error { return b.series(ctx, t, s.disk) }
		cases = append(cases, c)
	}
	return cases
}

// Download fetches Apache Kafka, if a chosen case needs it.
func (Suite) Download(ctx context.Context, o h.Options, _ []h.Server) (err error) {
	if slices.ContainsFunc(benchmarks, func(b benchmark) bool { return b.fromApache && o.Cases.MatchString(Prefix+b.name) }) {
		_, err = reference.Fetch(ctx, reference.Version)
	}
	return err
}

// Run measures the cases that the options choose. It leaves out Apache Kafka as a server, because a
// restore needs gregor.
func (s Suite) Run(ctx context.Context, o h.Options, servers []h.Server) (outcomes []h.Outcome, err error) {
	servers = slices.DeleteFunc(slices.Clone(servers), func(s h.Server) bool { return s.Name() == h.ApacheName })
	if s.disk, err = newDiskLimit(cmp.Or(o.Dir, os.TempDir())); err != nil {
		return nil, fmt.Errorf("cannot limit the speed of the disk with a control group: %w", err)
	}
	defer func() { err = errors.Join(err, s.disk.remove()) }()
	err = h.Run(ctx, o, servers, s.Cases(), func(out h.Outcome) error {
		outcomes = append(outcomes, out)
		return nil
	})
	return outcomes, err
}
