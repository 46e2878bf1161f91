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

// Rounds calls measure for each round that counts. A series may call it several times, for figures of different names.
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

// Settle does work that does not count: once, and on a Settler again until the time of Options.Settle has passed.
func (t *Target) Settle(work func() error) error {
	end := time.Now().Add(t.Options.Settle)
	for {
		if err := work(); err != nil {
			return err
		}
		if !t.settles || !time.Now().Before(end) {
			return nil
		}
	}
}

// Sync writes everything to the disk, so that what a series has prepared is not written while it measures.
func (t *Target) Sync(ctx context.Context) error {
	if t.Options.Small {
		return nil
	}
	if err := exec.CommandContext(ctx, "sync").Run(); err != nil {
		return fmt.Errorf("sync: %w", err)
	}
	return nil
}
