package log

// A log with tiny segments can roll faster than one goroutine syncs their files. A disk syncs many files almost as fast as one.
const (
	backlogSegments = 100
	backlogSyncs    = 32 // at the same time
)

// syncEach syncs the files of a flush: in order, unless the flush has a backlog.
func syncEach[T any](files []T, sync func(T) error) (err error) {
	if len(files) < backlogSegments {
		for _, file := range files {
			if err := sync(file); err != nil {
				return err
			}
		}
		return nil
	}
	errs := make([]error, len(files))
	parallel(len(files), backlogSyncs, func(i int) { errs[i] = sync(files[i]) })
	// A temporary error must not hide a failed fsync: the flush would be repeated, and the system reports lost pages only once.
	for _, next := range errs {
		if next != nil && (err == nil || retriable(err) != nil) {
			err = next
		}
	}
	return err
}
