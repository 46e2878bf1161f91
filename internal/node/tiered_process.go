package node

import (
	"fmt"
	"path/filepath"
	"time"

	"gregor/internal/base/vfs"
	"gregor/internal/storage/log/logfile"
	"gregor/internal/tiered/owner"
)

// originsTimeout is how long ownProcess waits for each log directory, so that a hung disk cannot
// block the start.
const originsTimeout = 10 * time.Second

// ownProcess returns the identity under which this process writes to the remote store. A broker
// that runs on copied directories must get a different identity. So the result includes the ids
// that the file system has given to the broker's files and directories ([vfs.Origin]), which
// copying does not preserve.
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
			// Ignore the error. The directory then has a zero file identity, so it cannot be told
			// apart from other directories on this machine.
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
