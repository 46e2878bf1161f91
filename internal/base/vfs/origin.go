package vfs

// Origin tells a file from its copies for as long as it exists. Writes, renames, a new owner, a restart of the machine and a mount
// on another one do not change it. So a snapshot of the whole volume has it too.
type Origin struct {
	Inode  uint64
	BornNs int64  // since 1970; 0 if the system does not tell, or lets programs set it
	Device uint64 // may change with each mount, so Same ignores it
}

// OriginOf returns the origin of a file. It does not open the file on Unix, where closing it would release the locks of this process.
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

// Same reports whether two origins are of one file. A new volume gives out the same inodes, so the times count if both are known.
func (o Origin) Same(other Origin) bool {
	return o.Inode == other.Inode && (o.BornNs == other.BornNs || o.BornNs == 0 || other.BornNs == 0)
}
