package kerberos

import (
	"testing"
	"time"
)

func TestALoginIsRememberedForAsLongAsItIsValid(t *testing.T) {
	const skew = 5 * time.Minute
	var r Replays
	began := time.Now()
	for _, step := range []struct {
		minute   time.Duration
		login    string
		isReplay bool
	}{{0, "ann", false}, {9, "bob", false}, {11, "bob", true}, {19, "bob", true}, {22, "bob", false}} {
		if err := r.add([]byte(step.login), began.Add(step.minute*time.Minute), skew); (err != nil) != step.isReplay {
			t.Errorf("%s in minute %d: got %v, want a replay: %v", step.login, step.minute, err, step.isReplay)
		}
	}
}
