package vfs

// memLock is a lock of a Mem. As with the operating system it belongs to the file, whatever becomes of the file's name.
type memLock struct{ f *memFile }

// Lock implements FS.
func (m *Mem) Lock(name string) (Lock, error) {
	file, err := m.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	f, owner := file.(*memFile), ownerOf(file)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.locks[f.n] != nil {
		m.release(f)
		return nil, &LockedError{Path: name, PID: owner.PID}
	}
	l := &memLock{f}
	m.locks[f.n] = l
	m.write(f.n, ownerText(owner.BootID, f.n.size), 0)
	return l, nil
}

// NoteBoot implements Lock.
func (l *memLock) NoteBoot(id string) error {
	m, n := l.f.m, l.f.n
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := l.f.check("write"); err != nil {
		return err
	}
	m.write(n, ownerText(id, n.size), 0)
	return nil
}

// Close leaves alone a lock that somebody else has taken since a Kill or an earlier Close.
func (l *memLock) Close() error {
	m, n := l.f.m, l.f.n
	m.mu.Lock()
	if m.locks[n] == l {
		delete(m.locks, n)
	}
	m.mu.Unlock()
	return l.f.Close()
}
