package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"
)

// history records the last run of each check. It is saved to a file between soaks, so that
// several short soaks together cover all checks.
type history struct {
	path   string
	commit string             // the commit that this soak tests
	last   map[string]lastRun // by the name of the check
}

type lastRun struct {
	Ended  time.Time `json:"ended"`
	Commit string    `json:"commit"`
	Passed bool      `json:"passed"`
}

// readHistory returns an empty history if the file does not exist.
func readHistory(path, commit string) (*history, error) {
	h := &history{path: path, commit: commit, last: map[string]lastRun{}}
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return h, nil
	}
	if err == nil {
		err = json.Unmarshal(text, &h.last)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the earlier results in %s; delete the file to begin anew: %w", path, err)
	}
	return h, nil
}

// note saves a result immediately, because the soak may be killed during its next check.
// It first merges newer results from the file, which a soak in another clone may have written.
func (h *history) note(r result) error {
	if stored, err := readHistory(h.path, h.commit); err == nil {
		for name, run := range stored.last {
			if run.Ended.After(h.last[name].Ended) {
				h.last[name] = run
			}
		}
	}
	h.last[r.check.name] = lastRun{Ended: time.Now(), Commit: h.commit, Passed: r.err == nil}
	text, err := json.MarshalIndent(h.last, "", "\t")
	if err != nil {
		return err
	}
	if err := os.MkdirAll(filepath.Dir(h.path), 0o755); err != nil {
		return err
	}
	if err := os.WriteFile(h.path+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(h.path+".new", h.path)
}

// open returns the names of the checks whose last run failed, and the names of the remaining checks
// that have not run on this commit.
func (h *history) open(checks []check) (failed, untried []string) {
	for _, c := range checks {
		last, ran := h.last[c.name]
		switch {
		case ran && !last.Passed:
			failed = append(failed, c.name)
		case last.Commit != h.commit:
			untried = append(untried, c.name)
		}
	}
	return failed, untried
}
