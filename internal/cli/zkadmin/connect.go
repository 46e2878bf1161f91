package zkadmin

import (
	"fmt"
	"os"

	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/zookeeper/secure"
)

// TLSFileFlag declares --zk-tls-config-file.
func TLSFileFlag(f *tool.Flags) *tool.Flag {
	return f.String("zk-tls-config-file", "file", "A properties file with zookeeper.ssl.* keys: connect to ZooKeeper with TLS.")
}

// Options returns a tool's ZooKeeper connection options: TLS from tlsFile, and the login from the
// JVM options. As in Kafka, an authenticated tool sets restrictive ACLs on the znodes that it
// creates, unless the cluster's znodes are unprotected.
func Options(connect string, tlsFile *tool.Flag, io tool.IO) (zk.Options, error) {
	var props map[string]string
	if tlsFile.Seen() {
		var err error
		if props, err = tool.LoadProperties(tlsFile.Value()); err != nil {
			return zk.Options{}, err
		}
	}
	dialer, err := secure.NewToolDialer(props, jvm.Read(jvm.Tool, os.Getenv))
	if err != nil {
		return zk.Options{}, err
	}
	warn := func(warning string) { fmt.Fprintln(io.Err, "WARN", warning) }
	for _, warning := range dialer.Warnings {
		warn(warning)
	}
	known := dialer.Authenticates()
	return zk.Options{Connect: connect, Dial: dialer.Dial, Identified: known, OwnZnodes: known, OnDrop: warn}, nil
}
