package log

// Step runs the background work that is due: flushes, checkpoints, retention, removals. It is for directories that are Stepped.
// It handles the logs in the order of their names, so that simulations are repeatable.
func (d *Dirs) Step() {
	b := &d.background
	for _, dir := range d.dirs {
		logs := b.takeFlushes(dir)
		for _, p := range d.list(dir) {
			if offset, ok := logs[p.l]; ok {
				b.flushQueued(dir, p.l, offset)
			}
		}
		b.removeDue(dir)
	}
	now := d.o.Clock()
	for _, p := range b.periodic {
		if !p.due.After(now) {
			p.due = now.Add(p.do())
		}
	}
}
