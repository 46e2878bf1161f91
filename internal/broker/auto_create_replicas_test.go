package broker

import (
	"testing"
	"time"
)

func TestCoordinatorTopicsFitASmallClusterUnlessASettingAsksForReplicas(t *testing.T) {
	const key = "offsets.topic.replication.factor"
	past := time.Now().Add(-time.Hour)
	for name, c := range map[string]struct {
		from  time.Time
		props map[string]string
		want  int16
	}{
		"without the option":         {want: 3},
		"while others may start":     {from: time.Now().Add(time.Hour), want: 3},
		"afterwards":                 {from: past, want: 1},
		"with the setting":           {from: past, props: map[string]string{key: "3"}, want: 3},
		"with other topics' setting": {from: past, props: map[string]string{"default.replication.factor": "2"}, want: 3},
	} {
		tb := startBroker(t, c.props)
		tb.b.fitTopicsFrom = c.from
		if got := tb.b.coordinatorReplicas(tb.live.Load(), key); got != c.want {
			t.Errorf("%s: got %d replicas, want %d", name, got, c.want)
		}
	}
}
