package vfs

// Origin distinguishes a file from its copies for as long as the file exists. It is not changed by
// writes, renames, a new owner, a reboot, or mounting the volume on another machine. A snapshot of
// the whole volume has the same origins.
type Origin struct {
	Inode uint64
	// BornNs is the creation time in Unix nanoseconds. It is 0 if the system does not report that
	// time. It is also 0 if programs can set it, because a copy could then have the same time.
	BornNs int64
	// Device is the device number. It may change with each mount, so Same ignores it.
	Device uint64
}

// OriginOf returns the origin of a file. On Unix it avoids opening the file, because closing any
// descriptor of a file releases the process's fcntl locks on it.
func OriginOf(fsys FS, name string) (Origin, error) {
	info, err := fsys.Stat(name)
	if err != nil {
		return Origin{}, err
	}
	if simulated, ok := info.(simulatedInfo); ok {
		return simulated.Origin(), nil
	}
	return osOrigin(name, info)
}

// Same reports whether two origins belong to the same file. A new volume reuses the same inode
// numbers, so Same also compares the creation times if both are known.
func (o Origin) Same(other Origin) bool {
	return o.Inode == other.Inode && (o.BornNs == other.BornNs || o.BornNs == 0 || other.BornNs == 0)
}
