package catalog

// LastDeleted returns the epoch of the newest record of any lineage whose finished segment was deleted, and the offset after it; or -1 and 0.
func (v View) LastDeleted() (epoch int32, end int64) {
	if len(v.deletedEnds) == 0 {
		return -1, 0
	}
	last := v.deletedEnds[len(v.deletedEnds)-1]
	return last.epoch, last.end
}

// LastDeletedEnd returns the offset of LastDeleted.
func (v View) LastDeletedEnd() int64 {
	_, end := v.LastDeleted()
	return end
}
