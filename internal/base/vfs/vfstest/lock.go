package vfstest

import "gregor/internal/base/vfs"

// memLock is a file lock in a Mem. Like a real lock, it stays with the file if the file is renamed
// or removed.
type memLock struct{ f *memFile }

// Lock implements FS.
func (m *Mem) Lock(name string) (vfs.Lock, error) {
	file, err := m.OpenWrite(name)
	if err != nil {
		return nil, err
	}
	f, owner := file.(*memFile), vfs.ReadOwner(m, name)
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.locks[f.n] != nil {
		m.release(f)
		return nil, &vfs.LockedError{Path: name, PID: owner.PID}
	}
	l := &memLock{f}
	m.locks[f.n] = l
	m.write(f.n, vfs.OwnerText(owner.BootID, f.n.size), 0)
	return l, nil
}

// IsLocked reports whether the file is locked. vfs.CheckUnlocked calls it.
func (f *memFile) IsLocked() bool {
	f.m.mu.Lock()
	defer f.m.mu.Unlock()
	return f.m.locks[f.n] != nil
}

// NoteBoot implements Lock.
func (l *memLock) NoteBoot(id string) error {
	m, n := l.f.m, l.f.n
	m.mu.Lock()
	defer m.mu.Unlock()
	if err := l.f.check("write"); err != nil {
		return err
	}
	m.write(n, vfs.OwnerText(id, n.size), 0)
	return nil
}

// Close releases the lock if l still holds it. After [Mem.Kill] or an earlier Close, the lock may
// have another holder.
func (l *memLock) Close() error {
	m, n := l.f.m, l.f.n
	m.mu.Lock()
	if m.locks[n] == l {
		delete(m.locks, n)
	}
	m.mu.Unlock()
	return l.f.Close()
}
