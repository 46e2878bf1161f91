package doctor

import (
	"fmt"
	"slices"
	"time"

	"gregor/internal/base/words"
)

const (
	// A disk is reported if its free space is below one of these two fractions of its size.
	diskErrorShare   = 0.02
	diskWarningShare = 0.10
	// A disk is also reported if it is forecast to be full within one of these two periods.
	diskWarningTime = 24 * time.Hour
	diskNoteTime    = 7 * 24 * time.Hour

	maxClockDifference = 2 * time.Second

	// A node is reported if its open files exceed one of these two fractions of its file descriptor
	// limit.
	filesErrorShare   = 0.95
	filesWarningShare = 0.80
	lowFileLimit      = 4096
)

func judgeHealth(f *facts) (found findings) {
	for _, b := range f.Brokers {
		if why, refused := b.notReady["/health"]; refused {
			found.add(StatusError, fmt.Sprintf("Broker %d is not healthy: %q.", b.ID, why),
				"Read its log, remove the cause, and restart it.")
		} else if why, refused := b.notReady["/ready"]; refused {
			found.add(StatusWarning, fmt.Sprintf("Broker %d is not ready: %q.", b.ID, why),
				"Restart no other node until it is ready. If that takes long, read its log.")
		}
	}
	return found
}

func judgeDisks(f *facts) (found findings) {
	for _, b := range f.Brokers {
		before, after := b.Samples[0], b.Samples[1]
		if after.Dirs == nil {
			after = before
		}
		for _, d := range after.Dirs {
			// Measure the growth of the logs rather than the loss of free space, which other
			// programs' temporary files would distort.
			var bytesPerSecond float64
			i := slices.IndexFunc(before.Dirs, func(old logDir) bool { return old.Path == d.Path })
			if i >= 0 && after.Time.After(before.Time) {
				bytesPerSecond = float64(d.LogBytes-before.Dirs[i].LogBytes) / after.Time.Sub(before.Time).Seconds()
			}
			found = append(found, judgeDisk(b, d, bytesPerSecond)...)
		}
	}
	return found
}

func judgeDisk(b *broker, d logDir, bytesPerSecond float64) (found findings) {
	if d.Offline {
		found.add(StatusError, fmt.Sprintf("Directory %q of %s is offline.", d.Path, b),
			"Repair or replace the disk. A disk that only hangs (log_dir_hung) returns by itself; otherwise restart the broker.")
	}
	if d.Offline || d.TotalBytes <= 0 {
		return found
	}
	free := float64(d.FreeBytes)
	share := free / float64(d.TotalBytes)
	fullWithin := func(t time.Duration) bool { return bytesPerSecond > 0 && bytesPerSecond*t.Seconds() > free }
	problem := fmt.Sprintf("Directory %q of %s has %s free (%.0f%%).", d.Path, b, words.Size(free), 100*share)
	if fullWithin(diskNoteTime) {
		problem += fmt.Sprintf(" At %s/s it is full in %s, unless retention deletes segments first.",
			words.Size(bytesPerSecond), roughly(free/bytesPerSecond))
	}
	advice := spaceAdvice(b)
	switch {
	case share < diskErrorShare:
		found.add(StatusError, problem, advice)
	case share < diskWarningShare || fullWithin(diskWarningTime):
		found.add(StatusWarning, problem, advice)
	case fullWithin(diskNoteTime):
		found.add(StatusNote, problem, advice)
	}
	return found
}

// spaceAdvice explains how to free disk space on a broker. Tiered topics need different advice,
// because lowering their total retention deletes all remote records before it frees local space.
func spaceAdvice(b *broker) string {
	if len(b.Samples[0].tieredBytes) == 0 && len(b.Samples[1].tieredBytes) == 0 {
		return "Lower retention.ms or retention.bytes of the largest topics (kafka-log-dirs.sh --describe), move partitions, or add space."
	}
	return "For tiered topics, lower local.retention.ms or local.retention.bytes, and repair the remote store if copies fail. " +
		"Their total retention frees the disk only after it has deleted all remote records. " +
		"Lower the retention of other large topics (kafka-log-dirs.sh --describe), move partitions, or add space."
}

// judgeClocks reports clock differences that are too large to be explained by request latency.
func judgeClocks(f *facts) (found findings) {
	var fast, slow *broker
	for _, b := range f.Brokers {
		if b.clock == nil {
			continue
		}
		if fast == nil || b.clock.atLeast > fast.clock.atLeast {
			fast = b
		}
		if slow == nil || b.clock.atMost < slow.clock.atMost {
			slow = b
		}
	}
	if fast == nil || slow == nil {
		return nil
	}
	const advice = "Synchronize the clocks with NTP. Timestamps, retention and the expiry of tokens depend on them."
	if d := fast.clock.atLeast - slow.clock.atMost; d > maxClockDifference {
		found.add(StatusWarning, fmt.Sprintf("The clock of %s is %s ahead of that of %s.", fast, roughly(d.Seconds()), slow), advice)
	} else if d := max(fast.clock.atLeast, -slow.clock.atMost); d > maxClockDifference {
		found.add(StatusNote, fmt.Sprintf("The clock of this machine differs from the cluster's by %s.", roughly(d.Seconds())), advice)
	}
	return found
}

func judgeFiles(f *facts) (found findings) {
	const advice = "Raise ulimit -n (LimitNOFILE with systemd) to 100000 or more, and restart the broker."
	for _, b := range f.Brokers {
		use := b.files
		if use == nil {
			continue
		}
		problem := fmt.Sprintf("Broker %d has %.0f of at most %.0f files open.", b.ID, use.open, use.limit)
		switch {
		case use.open >= filesErrorShare*use.limit:
			found.add(StatusError, problem, advice)
		case use.open >= filesWarningShare*use.limit:
			found.add(StatusWarning, problem, advice)
		case use.limit < lowFileLimit:
			found.add(StatusNote, problem+" The limit is low for many clients or partitions.", advice)
		}
	}
	return found
}
