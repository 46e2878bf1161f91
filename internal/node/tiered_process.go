package node

import (
	"fmt"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/owner"
)

// originsTimeout is how long a disk that has just begun to hang may delay the start.
const originsTimeout = 10 * time.Second

// ownProcess returns the identity of this process for the ownership of the remote store. The
// identity includes the origins of the files and directories, which distinguish this broker from a
// broker that runs on a copy of them.
func (n *Node) ownProcess() owner.Process {
	self := owner.Process{Broker: n.NodeID(), Incarnation: n.broker.registration.Incarnation()}
	host := ""
	if b := n.Image().Broker(self.Broker); b != nil && len(b.Endpoints) > 0 {
		host = b.Endpoints[0].Host
		self.Address = fmt.Sprint(host, ":", b.Endpoints[0].Port)
	}
	var files []vfs.Origin
	dirs := map[string]vfs.Origin{}
	for _, dir := range n.onlineDirs() {
		var itself vfs.Origin
		found := make(chan []vfs.Origin, 1)
		go func() {
			// After an error the origin is zero, and all directories of this machine count as one
			// place.
			itself, _ = vfs.OriginOf(n.disk, dir)
			found <- logfile.Origins(n.disk, dir)
		}()
		select {
		case origins := <-found:
			files = append(files, origins...)
			path, _ := filepath.Abs(dir) // Abs fails only without a working directory.
			dirs[path] = itself
		case <-time.After(originsTimeout):
		}
	}
	self.Files = owner.FilesOf(files...)
	self.Places = owner.ThisMachine().PlacesOf(host, dirs)
	return self
}
