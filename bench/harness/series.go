package harness

import (
	"context"
	"errors"
	"fmt"
	"os/exec"
	"time"
)

// series runs the benchmark case's Series function. If the function fails, the results measured so
// far are kept.
func (t *Target) series(ctx context.Context) error {
	if err := t.Case.Series(ctx, t); err != nil {
		return errors.Join(context.Cause(ctx), err)
	}
	return nil
}

// Rounds calls measure Options.Rounds times and records the results. A benchmark case may call
// Rounds more than once, if each call reports results with different names.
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

// Once is like Rounds, but for a measurement that takes too long to be repeated.
func (t *Target) Once(measure func() (Figures, error)) error {
	f, err := measure()
	if err != nil {
		return err
	}
	t.Round = 1
	return t.keep(0, f)
}

// WarmRounds is like Rounds, but first calls measure for Options.Discard rounds that do not count.
// For a JVM that is warm from other work, each of those lasts a third of Options.Settle.
func (t *Target) WarmRounds(measure func() (Figures, error)) error {
	least := time.Duration(0)
	if t.Settles() {
		least = t.Options.Settle / 3
	}
	t.Round = 0
	for range t.Options.Discard {
		err := repeatFor(least, func() error {
			f, err := measure()
			if err != nil {
				return err
			}
			return t.keep(0, f)
		})
		if err != nil {
			return err
		}
	}
	return t.Rounds(measure)
}

// Settles reports whether the server gets a long warm-up for its JIT compiler.
func (t *Target) Settles() bool { return t.settles && !t.Options.Small }

const (
	// calmCompilers is a threshold for the CPU use of the JVM's JIT compiler threads, in cores.
	// Below it, they no longer slow the server down much.
	calmCompilers = 0.25
	// longestSettling limits the warm-up, as a multiple of Options.Settle.
	longestSettling = 10
)

// Settle warms the server up by calling work. For most servers it calls work once. For a JVM server
// (a Settler), it repeats work until the JIT compilers are nearly idle for the duration
// Options.Settle. With three JVMs on two processors, that takes minutes.
func (t *Target) Settle(work func() error) error {
	if !t.Settles() {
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

// Sync runs sync(1), so that the kernel does not write back a benchmark's setup data during the
// measurement.
func (t *Target) Sync(ctx context.Context) error {
	if t.Options.Small {
		return nil
	}
	if err := exec.CommandContext(ctx, "sync").Run(); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}
