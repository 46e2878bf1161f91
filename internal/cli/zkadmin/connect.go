package zkadmin

import (
	"context"
	"fmt"
	"os"
	"time"

	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
	"gregor/internal/config/jvm"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/protocol/request"
	zkclient "gregor/internal/zookeeper/client"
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
	dialer, err := newDialer(tlsFile)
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

func newDialer(tlsFile *tool.Flag) (*secure.Dialer, error) {
	var props map[string]string
	if tlsFile.Seen() {
		var err error
		if props, err = tool.LoadProperties(tlsFile.Value()); err != nil {
			return nil, err
		}
	}
	return secure.NewToolDialer(props, jvm.Read(jvm.Tool, os.Getenv))
}

// brokersTimeout is how long a tool waits for a broker, unless default.api.timeout.ms is set.
// Kafka's old tools waited as long for ZooKeeper.
const brokersTimeout = 30 * time.Second

// FindBrokers makes a connection look its brokers up in ZooKeeper. It is for the options with which
// Kafka's old tools wrote to ZooKeeper themselves. option is the one that gave the address.
func FindBrokers(c *client.Connection, option *tool.Flag, connect string, tlsFile *tool.Flag) error {
	if c.Bootstrap.Seen() || c.Direct() {
		return tool.Usagef("Only one of --bootstrap-server, --bootstrap-controller, and --%s can be specified", option.Name())
	}
	dialer, err := newDialer(tlsFile)
	if err != nil {
		return err
	}
	var found string
	c.Find = func(ctx context.Context, io tool.IO, props map[string]string) (_ string, err error) {
		if found != "" {
			return found, nil
		}
		found, err = awaitBrokers(ctx, connect, dialer, props)
		if err == nil {
			fmt.Fprintf(io.Err, "Note: --%s only finds the brokers. The tool goes on as with --bootstrap-server %s\n",
				option.Name(), words.Command(found))
		}
		return found, err
	}
	_, _, err = zkclient.ParseConnectString(connect)
	return err
}

func awaitBrokers(ctx context.Context, connect string, dialer *secure.Dialer, props map[string]string) (string, error) {
	if err := client.CheckProperties(props); err != nil {
		return "", err
	}
	timeout, _ := client.Duration(props, "default.api.timeout.ms", brokersTimeout) // It was just checked.
	var found string
	err := request.Retry(ctx, timeout, func() (err error) {
		found, err = Brokers(ctx, connect, dialer, props)
		if err != nil {
			return request.Transient(err)
		}
		return nil
	})
	if err != nil {
		return "", fmt.Errorf("%v. This tool needs a running broker; for TLS or a login, add --command-config", err)
	}
	return found, nil
}
