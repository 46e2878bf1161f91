package controlplane

import (
	"testing"
	"time"

	"gregor/internal/config"
)

func TestAShortSessionShortensOnlyTheDefaultLeaderTimeout(t *testing.T) {
	const session = "broker.session.timeout.ms"
	for want, settings := range map[time.Duration]map[string]string{
		2 * time.Second:        {},
		time.Second:            {session: "2000"},
		500 * time.Millisecond: {session: "100"},
		3 * time.Second:        {session: "2000", "controller.quorum.fetch.timeout.ms": "3000"},
	} {
		v, _, err := config.ParseBroker(settings)
		if err != nil {
			t.Fatal(err)
		}
		if got := leaderTimeout(v); got != want {
			t.Errorf("the timeout is %v with %v, want %v", got, settings, want)
		}
	}
}
