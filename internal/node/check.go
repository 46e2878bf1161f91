package node

import (
	"gregor/internal/config"
)

// Check validates a configuration as Start would, including the keys, logins and directories that
// it names. Check opens no port and writes nothing, so it is safe while a node runs with the same
// configuration.
func Check(v *config.Values) error {
	return newNode(Options{}).configure(Options{Config: v})
}
