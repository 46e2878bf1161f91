package zkshell

import (
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper/secure"
)

// newDialer reads the settings of TLS, with Kafka's names, from a file, "" for none, and Java's options from the environment.
func newDialer(file string) (*secure.Dialer, error) {
	var props map[string]string
	if file != "" {
		var err error
		if props, err = tool.LoadProperties(file); err != nil {
			return nil, err
		}
	}
	return secure.NewToolDialer(props, jvm.Read(jvm.ZooKeeperShell, os.Getenv))
}
