package node

import (
	"time"

	"gregor/internal/config"
	"gregor/internal/log/vfs"
)

// Check returns the error with which a start would refuse a configuration, or the keys, logins and directories that it names. It
// opens no port and writes nothing, so another process may run with the same configuration.
func Check(v *config.Values) error {
	n := &Node{logs: NewLogs(discard{}, levelFatal), disk: vfs.OS{}, now: time.Now}
	n.log = n.logs.Part("node")
	_, err := n.configure(v)
	return err
}
