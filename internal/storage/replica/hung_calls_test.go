package replica

import (
	"testing"
	"testing/synctest"
	"time"

	"gregor/internal/storage/log"
	"gregor/internal/storage/log/producer"
)

// withWatchedDirs runs test on a broker that treats a log directory as hung after one second. Topic
// t has one partition in each of the directories /a, /b and /c.
func withWatchedDirs(t *testing.T, test func(*manyDirs)) {
	withDirs(t, func(d *manyDirs) {
		d.close()
		d.hangTimeout = time.Second
		d.open()
		d.manager.o.SeveralDisks = true
		d.topic("t", 3)
		test(d)
	})
}

func TestNothingOvertakesACallThatWasLeftBehind(t *testing.T) {
	withWatchedDirs(t, func(d *manyDirs) {
		p := d.partition("t", 0)
		freezer := d.freeze("/a")
		returns := make(chan error)
		_, err := OnDisk(p, func() (int, error) { return 0, <-returns })
		wantErr(t, "the call that hangs", err, ErrStorage)
		freezer.Thaw()
		time.Sleep(3 * time.Second)
		_, err = p.AppendMarker(log.Marker{ProducerID: 1}, NoEpoch)
		wantErr(t, "a marker before the call has returned", err, ErrStorage)
		_, err = p.CoordinatorLog().Read(0, 1)
		wantErr(t, "a coordinator that loads before that", err, ErrStorage)
		close(returns)
		synctest.Wait()
		_, err = p.AppendMarker(log.Marker{ProducerID: 1}, NoEpoch)
		wantErr(t, "a marker after the call has returned", err, nil)
	})
}

func TestTransactionOpensBesideAnAppendThatHangs(t *testing.T) {
	withWatchedDirs(t, func(d *manyDirs) {
		d.manager.o.Verify = func(_ Verification, done func([]error)) { go done(nil) }
		defer d.freeze("/a").Thaw()
		stuck, opened := make(chan struct{}), make(chan error, 1)
		defer close(stuck)
		d.manager.Verify("x", true, []Opening{
			{Partition: d.partition("t", 0), ProducerID: 1, Append: func(producer.Guard, error) { <-stuck }},
			{Partition: d.partition("t", 1), ProducerID: 1, Append: func(_ producer.Guard, err error) { opened <- err }},
		})
		time.Sleep(3 * time.Second)
		if len(opened) == 0 || <-opened != nil {
			t.Error("the batch for the healthy disk was not appended")
		}
	})
}
