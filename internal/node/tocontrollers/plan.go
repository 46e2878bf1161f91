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

// Options say which brokers move, and how.
type Options struct {
	Files     []string // the properties with which the brokers of this machine run on ZooKeeper; at least one
	Overrides []string // key=value, for each of the files
	Java      jvm.Options
	OutputDir string // for the new properties files; "": beside the old ones
	Voters    string // ids, or a value of controller.quorum.voters; "": see defaultVoters
	Rollback  bool

	FS   vfs.FS      // of the log directories
	Dial peer.Dialer // without TLS and login
}

// Plan is what is left to do for the brokers of this machine. Each of its texts is one or more full sentences.
type Plan struct {
	Found   []string
	Steps   []Step
	Next    []string // what the operator does afterwards
	Running []string // the ids of the brokers that must be stopped first

	changed []*node // whose directories the steps change
}

// Step is a change that can be repeated after a crash.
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

// Migration is one run of the command.
type Migration struct {
	o         Options
	nodes     []*node
	zooKeeper *zk.Rebuilder
	locks     map[string]vfs.Lock // by directory
}

// Open reads the properties files, and connects to ZooKeeper. It changes nothing. The caller must call Close.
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

// Close unlocks the directories, and ends the session.
func (m *Migration) Close() {
	for _, lock := range m.locks {
		_ = lock.Close() // nothing that counts was written to it
	}
	m.zooKeeper.Close()
}

// Plan checks the cluster, and changes nothing. The brokers may run.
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

// maxPlans limits how often a run begins again because the command on another machine was faster.
const maxPlans = 100

// Execute does what is left to do, and calls done after each step. It returns the plan that it has finished.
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

// errPlannedWithoutLocks asks for a new plan, because a node may have run between the reading of its directories and their lock.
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
	return fmt.Errorf("stop %s first, and leave ZooKeeper running. A killed broker counts as running for zookeeper.session.timeout.ms", words.Named("broker", p.Running))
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
