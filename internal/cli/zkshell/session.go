package zkshell

import (
	"context"
	"strconv"

	"gregor/internal/zookeeper/client"
)

func runClose(s *shell, ctx context.Context, _ arguments) error {
	if s.zk == nil {
		if err := s.connect(ctx, s.server); err != nil {
			return err
		}
	}
	if s.zk.State() > client.Connected {
		s.print("Not connected\n")
		return nil
	}
	s.zk.Close()
	return nil
}

func runConnect(s *shell, ctx context.Context, a arguments) error {
	server := s.server
	if len(a.args) > 0 {
		server = a.args[0]
	}
	return s.connect(ctx, server)
}

func runQuit(s *shell, _ context.Context, _ arguments) error {
	s.ended = true
	if s.zk != nil && s.zk.State() <= client.Connected {
		s.zk.Close()
	}
	return nil
}

// historyShown is the number of earlier commands that the history command prints.
const historyShown = 10

func runHistory(s *shell, _ context.Context, _ arguments) error {
	if len(s.history) == 0 {
		s.print("0 - null\n")
	}
	for i := max(0, len(s.history)-1-historyShown); i < len(s.history); i++ {
		s.print("%d - %s\n", i, s.history[i])
	}
	return nil
}

func runRedo(s *shell, ctx context.Context, a arguments) error {
	if len(a.args) == 0 {
		return nil
	}
	n, err := strconv.Atoi(a.args[0])
	if err != nil {
		return errorf("redo %s: must be the number of a line of history", a.args[0])
	}
	if n < 0 || n >= len(s.history)-1 {
		return errorf("Command index out of range")
	}
	words := splitWords(s.history[n])
	if words[0] == "redo" {
		return errorf("No redoing redos")
	}
	s.history[len(s.history)-1] = s.history[n]
	return s.run(ctx, words)
}

func runPrintWatches(s *shell, _ context.Context, a arguments) error {
	if len(a.args) == 0 {
		state := "off"
		if s.watches {
			state = "on"
		}
		s.print("printwatches is %s\n", state)
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.watches = a.args[0] == "on"
	return nil
}

func runVersion(s *shell, _ context.Context, a arguments) error {
	if len(a.args) > 0 {
		return errorf("version ")
	}
	s.print("ZooKeeper CLI version: %s, of gregor\n", zookeeperVersion)
	return nil
}
