package catalog

// LastDeletedEnd returns the offset after the newest record of any lineage whose finished segment was deleted, or 0.
func (v View) LastDeletedEnd() int64 {
	if len(v.deletedEnds) == 0 {
		return 0
	}
	return v.deletedEnds[len(v.deletedEnds)-1].end
}
