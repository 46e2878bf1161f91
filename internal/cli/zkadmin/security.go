package zkadmin

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"gregor/internal/cli/tool"
	"gregor/internal/controller/journal/zk"
)

// SecurityMigrationCommand returns the command zookeeper-security-migration.
func SecurityMigrationCommand() tool.Command {
	return tool.Command{
		Name: "zookeeper-security-migration", Script: "zookeeper-security-migration",
		Summary: "Protect the znodes of a cluster with ACLs, or open them.", Build: buildSecurityMigration,
	}
}

func buildSecurityMigration(f *tool.Flags) tool.Action {
	f.About = "This tool updates the ACLs of znodes as part of the process of setting up ZooKeeper authentication."
	f.Examples = []string{
		"zookeeper-security-migration.sh --zookeeper.acl secure --zookeeper.connect localhost:2181/kafka",
		"zookeeper-security-migration.sh --zookeeper.acl unsecure --zookeeper.connect localhost:2182 --zk-tls-config-file zk-tls.properties",
	}
	acl := f.String("zookeeper.acl", "secure|unsecure", "Whether only the brokers may change the znodes, or everybody.").
		OneOf("secure", "unsecure").Required()
	connect := f.String("zookeeper.connect", "host:port[/path]", "The brokers' zookeeper.connect.").Default("localhost:2181")
	session := f.Int("zookeeper.session.timeout", "ms", "The timeout of the session.").Default("30000")
	connection := f.Int("zookeeper.connection.timeout", "ms", "How long to wait for ZooKeeper.").Default("30000")
	f.Switch("enable.path.check", "No effect: the tool always stops if the path has no cluster.")
	tlsFile := TLSFileFlag(f)
	return func(ctx context.Context, io tool.IO) error {
		o, err := Options(connect.Value(), tlsFile, io)
		if err != nil {
			return err
		}
		if !o.Identified {
			return errors.New("the tool needs the brokers' login or certificate: name a login configuration with a section Client in " +
				"KAFKA_OPTS=-Djava.security.auth.login.config=FILE, or a file with zookeeper.ssl.keystore.location in --zk-tls-config-file")
		}
		o.SessionTimeout = time.Duration(session.Int()) * time.Millisecond
		o.ConnectionTimeout = time.Duration(connection.Int()) * time.Millisecond
		t, err := zk.OpenTool(ctx, o)
		if err != nil {
			return err
		}
		defer t.Close()
		return setACLs(ctx, t, acl.Value(), io)
	}
}

func setACLs(ctx context.Context, t *zk.Tool, state string, io tool.IO) error {
	missing, err := t.MissingPaths(ctx)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return fmt.Errorf(
			"nothing was changed, because these znodes do not exist: %s; correct the path in --zookeeper.connect. A new cluster needs only zookeeper.set.acl=true",
			strings.Join(missing, ", "))
	}
	result, err := t.SetACLs(ctx, strings.EqualFold(state, "secure"))
	warn := func(paths []string, what string) {
		if len(paths) > 0 {
			fmt.Fprintf(io.Err, "WARN %s: %s\n", what, zk.Examples(paths))
		}
	}
	warn(result.Dropped, "Dropped the requests that anybody could have written")
	warn(result.Deleted, "Deleted znodes that somebody had closed to the brokers; the next controller writes those again that it needs")
	warn(result.Neighbors, "The root stays open, so everybody can delete /controller, because other applications use it")
	if err != nil {
		return err
	}
	if len(result.Locked) > 0 {
		return fmt.Errorf(
			"the ACLs of some znodes do not let this user change them: %s; as a super user of ZooKeeper, change them with setAcl -R, and run the tool again",
			zk.Examples(result.Locked))
	}
	fmt.Fprintf(io.Out, "The znodes are %s. Changed ACLs: %d.\n", strings.ToLower(state), result.Changed)
	return nil
}
