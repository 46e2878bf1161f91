package plan

// Loads returns the current load of each broker, in the order of c.Brokers.
func Loads(c *Cluster) []Load {
	loads := make([]Load, len(c.Brokers))
	byID := make(map[int32]*Load, len(c.Brokers))
	for i, b := range c.Brokers {
		loads[i] = Load{Broker: b.ID, Dirs: make([]DirLoad, len(b.Dirs))}
		for d, dir := range b.Dirs {
			loads[i].Dirs[d].Free = dir.Free
		}
		byID[b.ID] = &loads[i]
	}
	for _, t := range c.Topics {
		for _, p := range t.Partitions {
			for i, r := range p.Replicas {
				load := byID[r.Broker]
				if load != nil {
					load.add(r.Dir, max(p.Bytes, 0), i == 0)
				}
			}
		}
	}
	return loads
}

func (l *Load) add(dir int16, bytes int64, leads bool) {
	l.Replicas++
	l.Bytes += bytes
	if leads {
		l.Leaders++
	}
	if len(l.Dirs) == 1 {
		// A broker with one log directory stores every replica there, even if dir is Unknown.
		dir = 0
	}
	if dir >= 0 && int(dir) < len(l.Dirs) {
		l.Dirs[dir].Replicas++
		l.Dirs[dir].Bytes += bytes
	}
}
