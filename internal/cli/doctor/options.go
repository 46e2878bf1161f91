package doctor

import (
	"context"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"gregor/internal/admin/doctor"
	"gregor/internal/auth/clientconfig"
	"gregor/internal/auth/tls"
	"gregor/internal/base/words"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// Exit codes. As in all tools, 1 means that the command itself failed.
const (
	exitWarning    = 2
	exitError      = 3
	exitNotChecked = 4
)

// Command returns the command gregor doctor.
func Command() tool.Command {
	return tool.Command{
		Name: "doctor", Summary: "Check a running cluster, and say what to do about each finding.",
		Build: build, NeedsOnlyCluster: true,
	}
}

type options struct {
	*tool.Flags
	connection                        *client.Connection
	interval, timeout, bundle, strict *tool.Flag
}

func build(flags *tool.Flags) tool.Action {
	flags.About = "Checks brokers, controllers, the problems that they report, partitions, disks, balance, groups, transactions, settings,\n" +
		"clocks and file limits, and says what to do about each finding. It changes nothing.\n" +
		"Exit codes: 0 no warning or error; 1 the command failed, or no broker answered; 2 warnings; 3 errors; 4 with --strict,\n" +
		"no warning or error, but something was not checked."
	flags.Examples = []string{
		"gregor doctor --bootstrap-server localhost:9092",
		"gregor doctor --bootstrap-server localhost:9092 --interval-ms 60000 --output json",
		"gregor doctor --bootstrap-server localhost:9092 --bundle support.zip",
	}
	o := &options{Flags: flags, connection: client.NewConnection(flags)}
	o.interval = o.Int("interval-ms", "ms",
		"The doctor looks at groups, disks and transactions twice, to find stuck groups and growing disks. This is the "+
			"time between the two samples, so the command takes at least this long.").Default("10000")
	o.timeout = o.Int("timeout-ms", "ms",
		"How long to wait for each answer of a node. A connection that stays silent gets no more requests.").Default("5000")
	o.bundle = o.String("bundle", "file.zip",
		"Also write a support bundle: a zip file with the findings, the metadata, the settings without secrets, and the "+
			"metrics, logs and Go profiles that the nodes serve on their web.listener. The file must not exist yet.")
	o.strict = o.Switch("strict", "Exit with 4 instead of 0 if something could not be checked, for example for lack of a permission.")
	o.Output()
	return o.run
}

func (o *options) run(ctx context.Context, io tool.IO) error {
	if err := tool.Require(o.connection.Bootstrap); err != nil {
		return err
	}
	for _, flag := range []*tool.Flag{o.interval, o.timeout} {
		if flag.Int() < 1 {
			return tool.Usagef("--%s must be at least 1", flag.Name())
		}
	}
	seeds, err := client.ParseBootstrap(o.connection.Bootstrap.Value())
	if err != nil {
		return err
	}
	props, err := o.connection.Properties()
	if err != nil {
		return err
	}
	if _, err := os.Lstat(o.bundle.Value()); o.bundle.Seen() && err == nil {
		return tool.Usagef("%s exists. Remove it, or give --bundle another name.", o.bundle.Value())
	}
	login, _ := clientconfig.Credentials(props) // Not every kind of login has a password.
	r, err := doctor.Run(ctx, doctor.Options{
		Seeds: seeds,
		Login: login,
		Connect: func(address string, options ...kgo.Opt) (*kgo.Client, error) {
			return client.NewProbe(address, props, options...)
		},
		TLS:               func() (*tls.Client, error) { return client.TLS(props) },
		Explain:           explain,
		Interval:          time.Duration(o.interval.Int()) * time.Millisecond,
		Timeout:           time.Duration(o.timeout.Int()) * time.Millisecond,
		CheckCertificates: strings.HasSuffix(strings.ToUpper(strings.TrimSpace(props["security.protocol"])), "SSL"),
		ForBundle:         o.bundle.Seen(),
		Progress:          io.Err,
	})
	if ctx.Err() != nil {
		return tool.Exit(tool.Interrupted)
	}
	if silent, ok := errors.AsType[*doctor.NoBrokerError](err); ok {
		return noBroker(silent)
	}
	if err != nil {
		return err
	}
	fitAdvice(r)
	if o.JSON() {
		err = tool.PrintJSON(io.Out, r)
	} else {
		_, err = fmt.Fprint(io.Out, text(r.Lines()))
	}
	if o.bundle.Seen() {
		if failed := saveBundle(o.bundle.Value(), r); failed != nil {
			return errors.Join(err, fmt.Errorf("cannot write the bundle: %w", failed))
		}
		fmt.Fprintf(io.Err, "Wrote %s. It names hosts, topics, groups and users: read it before you share it.\n", o.bundle.Value())
		if n := len(r.Bundle.Missing); n > 0 {
			fmt.Fprintf(io.Err, "It lacks %s. Its missing.txt says why.\n", words.Count(n, "part"))
		}
	}
	if err != nil {
		return err
	}
	return tool.Exit(exitCode(r, o.strict.Seen()))
}

func exitCode(r doctor.Report, strict bool) int {
	switch {
	case r.Count(doctor.StatusError) > 0:
		return exitError
	case r.Count(doctor.StatusWarning) > 0:
		return exitWarning
	case strict && r.Incomplete() > 0:
		return exitNotChecked
	}
	return 0
}
