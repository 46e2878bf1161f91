package log

import (
	"fmt"

	"gregor/internal/health"
)

// ReportProblems reports what is wrong with the directories and their logs.
func (d *Dirs) ReportProblems(report health.Report) {
	for _, dir := range d.dirs {
		if err := dir.offline(); err != nil {
			report(health.Problem{Kind: health.LogDirOffline, Subject: dir.path, Detail: err.Error()})
		}
	}
	for _, l := range d.Damaged() {
		report(health.Problem{Kind: health.DamagedRecords, Subject: PartitionDirName(l.Topic(), l.Partition()), Detail: fmt.Sprint(len(l.Damages()), " ranges")})
	}
}
