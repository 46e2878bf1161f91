package userfile_test

import (
	"errors"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/base/userfile"
	"gregor/test/kit"
)

// askFor makes one call on a path that takes as long as wait, and checks the outcome.
func askFor(t *testing.T, wait func(), wantTime time.Duration, wantErr error) {
	t.Helper()
	began := time.Now()
	_, err := userfile.Ask("mount/file", func() (int, error) {
		wait()
		return 0, nil
	})
	if took := time.Since(began); took != wantTime || !errors.Is(err, wantErr) {
		t.Errorf("got %v after %v, want %v after %v", err, took, wantErr, wantTime)
	}
}

func TestOnlyARunningServerGivesUpAndItWaitsOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		healthyAt := time.Now().Add(time.Hour)
		slow := func() { time.Sleep(min(time.Until(healthyAt), 10*time.Second)) }
		askFor(t, slow, 10*time.Second, nil)
		defer userfile.LimitWaits()()
		askFor(t, slow, userfile.Timeout, userfile.ErrNoAnswer)
		for range 100 {
			time.Sleep(7 * time.Second)
			askFor(t, slow, 0, userfile.ErrNoAnswer)
		}
		time.Sleep(time.Until(healthyAt) + time.Millisecond)
		askFor(t, slow, 0, nil)
	})
}

func TestReplacedMountIsFoundAndFewCallsStayBehind(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer userfile.LimitWaits()()
		const year = 365 * 24 * time.Hour
		replacedAt := time.Now().Add(year)
		var stuck atomic.Int32
		hang := func() {
			if time.Now().Before(replacedAt) {
				stuck.Add(1)
				<-t.Context().Done()
			}
		}
		for range 10_000 {
			go func() {
				_, _ = userfile.Ask("mount/file", func() (int, error) {
					hang()
					return 0, nil
				})
			}()
		}
		time.Sleep(year + year/8)
		askFor(t, hang, 0, nil)
		if stuck.Load() > 1150 {
			t.Errorf("%d calls are stuck", stuck.Load())
		}
	})
}

func TestSilenceIsNoAbsenceAndSparesOtherDirectories(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		silent, other := t.TempDir(), t.TempDir()
		kit.Silence(t, silent)
		if !userfile.MayExist(filepath.Join(silent, "file")) || userfile.MayExist(filepath.Join(other, "file")) {
			t.Error("only the file in the silent directory may exist")
		}
	})
}

func TestSlowReloadHoldsUpOneCallerBriefly(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		defer userfile.LimitWaits()()
		var mu sync.Mutex
		began := time.Now()
		for range 10 {
			userfile.TryReload(&mu, func() { <-t.Context().Done() })
		}
		if took := time.Since(began); took != 250*time.Millisecond {
			t.Errorf("the callers waited for %v", took)
		}
	})
}
