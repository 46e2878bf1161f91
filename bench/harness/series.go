package harness

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// series runs a Case.Series. What it has measured before a failure is kept.
func (t *Target) series(ctx context.Context) error {
	if err := t.Case.Series(ctx, t); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}

// Rounds calls measure for each round that counts. A series may call it several times, for figures
// of different names.
func (t *Target) Rounds(measure func() (Figures, error)) error {
	for i := range t.Options.Rounds {
		t.Round = i + 1
		f, err := measure()
		if err != nil {
			return err
		}
		if err := t.keep(i, f); err != nil {
			return err
		}
	}
	return nil
}

const (
	// calmCompilers is the share of a processor below which Java's compilers no longer slow the
	// server down much.
	calmCompilers = 0.25
	// longestSettling limits the warm-up, as a multiple of Options.Settle.
	longestSettling = 10
)

// Settle runs work as a warm-up. It runs once, except on a Settler, where it repeats for periods of
// Options.Settle until the JIT compilers are nearly idle for a whole period. Three Java processes
// on two processors need minutes for that.
func (t *Target) Settle(work func() error) error {
	if !t.settles || t.Options.Small {
		return work()
	}
	for range longestSettling {
		period := newMeter(t.Pids(), true)
		if err := repeatFor(t.Options.Settle, work); err != nil {
			return err
		}
		if used := period.stop(); used.Cores(used.JIT) < calmCompilers {
			break
		}
	}
	return nil
}

// repeatFor repeats work for the duration d, and at least once.
func repeatFor(d time.Duration, work func() error) error {
	end := time.Now().Add(d)
	for {
		if err := work(); err != nil || !time.Now().Before(end) {
			return err
		}
	}
}

// Sync writes everything to the disk, so that what a series has prepared is not written while it
// measures.
func (t *Target) Sync(ctx context.Context) error {
	if t.Options.Small {
		return nil
	}
	if err := exec.CommandContext(ctx, "sync").Run(); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}
