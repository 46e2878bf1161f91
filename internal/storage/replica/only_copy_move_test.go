package replica

import (
	"testing"

	"gregor/internal/metadata"
	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
	"gregor/test/kit"
)

// An append releases roleMu before it asks for the sync, so the old log may be closed by then.
func TestOnlyCopyIsCommittedIfItsAppendEndsDuringAMove(t *testing.T) {
	for at, began := 0, true; began; at += kit.Size(5, 1) {
		withDirs(t, func(d *manyDirs) {
			d.publish(&metadata.TopicRecord{Name: "t", TopicID: id("t")}, place("t", 0, node, node))
			p := d.partition("t", 0)
			config := *p.config.Load()
			config.SyncsOnlyCopy = true
			p.config.Store(&config)
			ld := p.role.Load().leader
			ld.beginAcksAll()
			_, err := p.Log().AppendGuarded(batch("a"), ld.epoch, log.Client, producer.Unverified)
			kit.Must(d.t, err)
			began = d.duringSwitch(p, at, func() {
				ld.endAcksAll(1)
				ld.appended(1)
			})
			if got := p.Log().HighWatermark(); began && got != 1 {
				d.t.Errorf("at operation %d: the high watermark is %d, want 1", at, got)
			}
		})
	}
}
