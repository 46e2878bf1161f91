package doctor

import (
	"strings"
	"testing"

	"gregor/internal/protocol/ident"
)

func TestTheCopyLagIsShownAndABacklogIsNoted(t *testing.T) {
	const mib = 1 << 20
	for name, c := range map[string]struct {
		settings  settings
		notCopied int64
		lastBytes int64 // the replica's size at the second measurement; the first is 10 MiB
		want      string
		text      string
	}{
		"caught up":          {nil, 95, 10 * mib, "", `copy lag of topic "t": 5 offsets, about 512`},
		"behind":             {nil, 50, 10 * mib, "tiered-storage note", "t-0 (about 5"},
		"late on purpose":    {settings{"remote.copy.lag.ms": "-1", "remote.copy.lag.bytes": "-1"}, 50, 10 * mib, "", "50 offsets"},
		"no more copies":     {settings{"remote.log.copy.disable": "true", "local.retention.bytes": "0"}, 50, 10 * mib, "", "50 offsets"},
		"segments stay":      {settings{"local.retention.bytes": "0"}, 95, 10 * mib, "tiered-storage note", "t-0 on broker 1"},
		"segments are going": {settings{"local.retention.bytes": "0"}, 95, 9 * mib, "", "5 offsets"},
	} {
		f := healthy()
		s := f.Topics[0].settings
		s["remote.storage.enable"] = "true"
		s["segment.bytes"] = "1048576"
		for key, value := range c.settings {
			s[key] = value
		}
		leader := f.Brokers[0]
		leader.Tiered = []tieredLog{{TopicPartition: at("t", 0), NotCopied: c.notCopied, End: 100}}
		leader.Samples[0].tieredBytes = map[ident.TopicPartition]int64{at("t", 0): 10 * mib}
		leader.Samples[1].tieredBytes = map[ident.TopicPartition]int64{at("t", 0): c.lastBytes}
		r := judge(f)
		if notOK(r) != c.want || !strings.Contains(r.text(), c.text) {
			t.Errorf("%s: want %q and the text %q, got\n%s", name, c.want, c.text, r.text())
		}
	}
	if text := judge(healthy()).text(); strings.Contains(text, checkTiered) {
		t.Errorf("a cluster without tiered topics has their check:\n%s", text)
	}
}
