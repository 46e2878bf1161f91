package raft

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

func TestObserverSoonAsksASlowControllerAgainDespiteLongPauses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var e Observer
		e.noteSlow(target{1, "leader:9093"}, context.DeadlineExceeded)
		began := time.Now()
		for e.route.slow != "" {
			<-time.After(maxRetryPause)
			e.route.countAttempt(3)
		}
		if took := time.Since(began); took != maxAvoidance {
			t.Errorf("the controller was avoided for %v, want %v", took, maxAvoidance)
		}
	})
}
