package zkshell

import (
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/zookeeper/secure"
)

// newDialer returns a dialer that uses the JVM options from the environment. If a properties file
// is given, the dialer also uses its zookeeper.ssl.* settings.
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
