package reader

import (
	"bytes"
	"io"
	"testing"

	"gregor/internal/tiered"
	"gregor/internal/tiered/catalog"
)

func TestAWholeUnfinishedCopyIsServedInThePlaceOfALostOne(t *testing.T) {
	for _, story := range []string{"lost manifest", "lost records", "upload cut short"} {
		t.Run(story, func(t *testing.T) {
			run(t, setup{}, func(w *world) {
				l := w.newLog("t", 0)
				l.write(2, 100, 7)
				lost := l.seal()
				l.endTransaction(7, false)
				l.fill(1, 2, 10)
				spare, c, records := l.describe(lost.First, lost.Last+1)
				c.Records = io.NopCloser(bytes.NewReader(records))
				if _, err := w.bucket.Upload(w.t.Context(), spare, c); err != nil {
					w.t.Fatal(err)
				}
				w.record(catalog.AddSegment, spare, tiered.CopyStarted)
				w.store.Remove(w.bucket.Keys(lost).Log)
				switch story {
				case "lost manifest":
					w.store.Remove(w.bucket.Keys(lost).Manifest)
				case "upload cut short":
					w.store.Remove(w.bucket.Keys(spare).Manifest)
					if stop, err := l.consume(0, 1000); stop != 0 || !isUnreadable(err) {
						w.t.Errorf("reading stops at offset %d with %v, want an error at offset 0", stop, err)
					}
					return
				}
				l.mustConsume(0, 1000)
				l.expectCommitted(1)
			})
		})
	}
}
