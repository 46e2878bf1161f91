package replica

import "testing"

// During a move between log directories, the future log must not get the topic's retention
// settings. They would stay in effect after the move is paused or stopped.
func TestMoverGivesFutureLogNoRetention(t *testing.T) {
	withDirs(t, func(d *manyDirs) {
		d.topic("t", 1)
		p := d.partition("t", 0)
		if _, err := p.Log().AppendFollower(batch("a")); err != nil {
			t.Fatal(err)
		}
		to := "/a"
		if d.pathOf(p) == to {
			to = "/b"
		}
		future, err := d.dirs.CreateFuture("t", 0, d.dirID(to))
		if err != nil {
			t.Fatal(err)
		}
		if _, progress, err := d.manager.advanceMove(&move{p: p}); err != nil || !progress {
			t.Fatalf("the first step returned progress %v and the error %v, want progress and no error", progress, err)
		}
		if future.Config().CleanupDelete {
			t.Error("the future log has the cleanup policy delete, want no retention of its own")
		}
	})
}
