package catalog

// LastDeleted describes the newest record, in any lineage, whose finished segment was deleted. It
// returns the record's leader epoch and the following offset, or -1 and 0 if nothing was deleted.
func (v View) LastDeleted() (epoch int32, end int64) {
	if len(v.deletedEnds) == 0 {
		return -1, 0
	}
	last := v.deletedEnds[len(v.deletedEnds)-1]
	return last.epoch, last.end
}

// LastDeletedEnd is like LastDeleted, but returns only the offset.
func (v View) LastDeletedEnd() int64 {
	_, end := v.LastDeleted()
	return end
}
