package catalog

// LastDeleted looks at the segments that were fully uploaded and later deleted. It returns the
// leader epoch and the end offset of their newest record, even if an unclean election had discarded
// that record. It returns -1 and 0 if there is no such segment.
func (v View) LastDeleted() (epoch int32, end int64) {
	if len(v.deletedEnds) == 0 {
		return -1, 0
	}
	last := v.deletedEnds[len(v.deletedEnds)-1]
	return last.epoch, last.end
}

// LastDeletedEnd returns the offset after the newest record that was deleted from the remote store,
// or 0. See [View.LastDeleted].
func (v View) LastDeletedEnd() int64 {
	_, end := v.LastDeleted()
	return end
}
