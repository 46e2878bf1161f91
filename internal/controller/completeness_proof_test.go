package controller

import "testing"

func TestElectionByReportsIsCleanOnlyWithAnIntactLog(t *testing.T) {
	for _, intact := range []bool{true, false} {
		inEachCluster(t, func(w *logsWorld) {
			w.create(1, 2)
			w.kill(2, 1)
			w.start(2, restart{}, logWith(0, 90))
			w.start(1, restart{intact: intact}, logWith(0, 100))
			w.pass(sessionMs)
			w.wantLeader(1, "after both reports")
			if since := w.partition().CleanSince(); (since == 0) != intact {
				w.t.Errorf("the elections are clean since epoch %d; want 0 only with an intact log, and intact is %v", since, intact)
			}
		})
	}
}

func TestElectionAfterALeaderWentOnAloneIsCleanOnlyWithELR(t *testing.T) {
	inEachCluster(t, func(w *logsWorld) {
		w.create(1, 2)
		w.configure(keyMinISR, "2")
		w.kill(2)
		w.tellProgress(0, 50)
		w.kill(1)
		w.start(2, restart{intact: true}, logWith(0, 50))
		w.pass(sessionMs)
		w.wantLeader(2, "after the grace")
		if since := w.partition().CleanSince(); (since == 0) != w.m.hard.image.HasELR() {
			w.t.Errorf("the elections are clean since epoch %d; want 0 only with eligible leader replicas", since)
		}
	})
}
