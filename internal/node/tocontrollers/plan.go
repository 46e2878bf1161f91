package tocontrollers

import (
	"context"
	"errors"
	"fmt"

	"gregor/internal/base/vfs"
	"gregor/internal/base/words"
	"gregor/internal/config/jvm"
	"gregor/internal/controller/journal/zk"
	"gregor/internal/network/peer"
	"gregor/internal/node/controlplane"
	"gregor/internal/node/membership"
	"gregor/internal/storage/log/logfile"
)

// Options select the brokers to migrate, and configure the migration.
type Options struct {
	Files     []string // the ZooKeeper-mode properties files of this machine's brokers; at least one
	Overrides []string // key=value pairs that apply to all Files
	Java      jvm.Options
	OutputDir string // where the new properties files go; by default beside the old files
	Voters    string // broker ids, or a value for controller.quorum.voters; "" uses defaultVoters
	Rollback  bool

	FS vfs.FS // the file system of the log directories
	// Dial opens raw connections. TLS and SASL are added on top.
	Dial peer.Dialer
}

// Plan contains the remaining steps of the migration for the brokers of this machine. Its texts are
// full sentences for the operator.
type Plan struct {
	Found   []string
	Steps   []Step
	Next    []string // what the operator does afterwards
	Running []string // the ids of the brokers that must be stopped first

	changed []*node // the nodes whose directories the steps change
}

// Step is one step of the migration. It is safe to repeat after a crash.
type Step struct {
	Text string
	do   func(context.Context) error
}

func (p *Plan) step(do func(context.Context) error, format string, args ...any) {
	p.Steps = append(p.Steps, Step{Text: fmt.Sprintf(format, args...), do: do})
}

func (p *Plan) found(format string, args ...any) {
	p.Found = append(p.Found, fmt.Sprintf(format, args...))
}

func (p *Plan) next(format string, args ...any) {
	p.Next = append(p.Next, fmt.Sprintf(format, args...))
}

// Migration is one run of `gregor migrate to-controllers`.
type Migration struct {
	o         Options
	nodes     []*node
	zooKeeper *zk.Rebuilder
	locks     map[string]vfs.Lock // the locks that this run holds, by directory
}

// Open reads the properties files, and connects to ZooKeeper. It changes nothing. The caller must
// call Close.
func Open(ctx context.Context, o Options) (*Migration, error) {
	m := &Migration{o: o, locks: map[string]vfs.Lock{}}
	for _, file := range o.Files {
		n, err := readNode(file, o)
		if err != nil {
			return nil, err
		}
		m.nodes = append(m.nodes, n)
	}
	options, err := controlplane.ZooKeeperOptions(m.nodes[0].settings, o.Dial)
	if err != nil {
		return nil, err
	}
	if m.zooKeeper, err = zk.OpenRebuilder(ctx, options); err != nil {
		return nil, err
	}
	return m, nil
}

// Close unlocks the directories, and ends the ZooKeeper session.
func (m *Migration) Close() {
	for _, lock := range m.locks {
		_ = lock.Close() // The lock file contains no data that could be lost.
	}
	m.zooKeeper.Close()
}

// Plan checks the cluster and returns the remaining steps. It changes nothing, so the brokers may
// be running.
func (m *Migration) Plan(ctx context.Context) (*Plan, error) {
	s, err := m.survey(ctx)
	if err != nil {
		return nil, err
	}
	if m.o.Rollback {
		err = s.planRollback(ctx)
	} else {
		err = s.planForward(ctx)
	}
	return s.plan, err
}

// maxPlans limits the number of attempts in Execute. Execute makes a new plan if, for example, the
// same command runs on another machine and has changed ZooKeeper first.
const maxPlans = 100

// Execute carries out the remaining steps, and calls done after each step. It returns the plan that
// it has finished.
func (m *Migration) Execute(ctx context.Context, done func(Step)) (*Plan, error) {
	for range maxPlans {
		p, err := m.Plan(ctx)
		if err == nil {
			err = m.execute(ctx, p, done)
		}
		if !errors.Is(err, zk.ErrChanged) && !errors.Is(err, errPlannedWithoutLocks) {
			return p, err
		}
	}
	return nil, zk.ErrChanged
}

// errPlannedWithoutLocks makes Execute plan again after it has locked the log directories. The
// first plan may be stale: a broker may have changed the directories before they were locked.
var errPlannedWithoutLocks = errors.New("the directories were read before they were locked")

func (m *Migration) execute(ctx context.Context, p *Plan, done func(Step)) error {
	if err := p.CheckStopped(); err != nil {
		return err
	}
	held := len(m.locks)
	for _, n := range p.changed {
		if err := m.lock(n); err != nil {
			return err
		}
	}
	if len(m.locks) > held {
		return errPlannedWithoutLocks
	}
	for _, step := range p.Steps {
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := step.do(ctx); err != nil {
			return err
		}
		done(step)
	}
	return nil
}

// CheckStopped returns an error if brokers must be stopped before the plan is executed.
func (p *Plan) CheckStopped() error {
	if len(p.Running) == 0 {
		return nil
	}
	return fmt.Errorf("stop %s first, and leave ZooKeeper running. A killed broker counts as running for zookeeper.session.timeout.ms",
		words.Named("broker", p.Running))
}

func (m *Migration) lock(n *node) error {
	for _, d := range n.dirs {
		if m.locks[d.Path] != nil {
			continue
		}
		lock, err := m.o.FS.Lock(logfile.LockPath(d.Path))
		if err != nil {
			return membership.ExplainDir(err, "log.dirs")
		}
		m.locks[d.Path] = lock
	}
	return nil
}
