package node

import (
	"gregor/internal/config"
)

// Check returns the error with which a start would refuse a configuration, or the keys, logins and directories that it names. It
// opens no port and writes nothing, so another process may run with the same configuration.
func Check(v *config.Values) error {
	return newNode(Options{}).configure(Options{Config: v})
}
