package balance

import (
	"strconv"

	"gregor/internal/admin/balance/report"
	"gregor/internal/admin/balance/run"
	"gregor/internal/cli/client"
	"gregor/internal/cli/tool"
)

// options contains the options that balance and decommission share.
type options struct {
	flags      *tool.Flags
	connection *client.Connection
	execute    *tool.Flag
	cancel     *tool.Flag
	throttle   *tool.Flag
	parallel   *tool.Flag
	verbose    *tool.Flag
}

func newOptions(f *tool.Flags, cancelHelp string) *options {
	o := &options{flags: f, connection: client.NewConnection(f)}
	o.connection.Bootstrap.Required()
	o.execute = f.Switch("execute",
		"Carry the plan out, show the progress, and return when it is done. After Ctrl-C or a crash the running moves go "+
			"on with their throttles: run the same command to finish them, or --cancel to take them back.")
	o.cancel = f.Switch("cancel", cancelHelp)
	o.throttle = f.String("throttle", "rate",
		"The bytes per second that each broker may send and receive for the moves: 50000000, 50MB, 50MiB, or "+
			report.NoThrottle+". Without this option the throttle is "+
			report.Rate(run.DefaultThrottle)+", and is raised if producers write faster. A throttle that you give is never "+
			"raised: after two minutes without progress the command takes the moves back, and fails.")
	o.parallel = f.Int("parallel", "partitions", "How many partitions are copied at a time. The limit is "+
		strconv.Itoa(run.MaxParallel)+", even if you give more.").Default(strconv.Itoa(run.DefaultParallel))
	o.verbose = f.Switch("verbose", "List every move, and every broker of a large cluster.")
	f.Output().
		Help = "With json, standard output has only the plan, in the format that kafka-reassign-partitions reads. All other text " +
		"goes to standard error."
	f.TakesWords()
	return o
}

// runOptions validates the command line, and returns the settings for executing the moves.
func (o *options) runOptions() (run.Options, error) {
	settings := run.Defaults()
	// Reject stray arguments, which other tools ignore. Otherwise "--id 3 4" would silently
	// decommission only node 3.
	if len(o.flags.Rest) > 0 {
		return settings, tool.Usagef("%q belongs to no option, so nothing was done. Put each value after its option",
			tool.HideSecret(o.flags.Rest[0]))
	}
	err := tool.Exclude(o.cancel, o.execute)
	if err != nil {
		return settings, err
	}
	settings.Parallel = o.parallel.Int()
	if settings.Parallel < 1 {
		return settings, tool.Usagef("Option parallel is %d, but must be at least 1", settings.Parallel)
	}
	if o.throttle.Seen() {
		settings.RaiseThrottle = false
		settings.Throttle, err = report.ParseThrottle(o.throttle.Value())
		if err != nil {
			return settings, tool.Usagef("Option throttle: %v", err)
		}
	}
	return settings, nil
}
