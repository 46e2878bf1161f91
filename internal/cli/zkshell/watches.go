package zkshell

import (
	"context"
	"strings"

	"gregor/internal/zookeeper/client"
	"gregor/internal/zookeeper/proto"
)

func runAddWatch(s *shell, ctx context.Context, a arguments) error {
	kind, mode := client.RecursiveWatch, proto.WatchPersistentRecursive
	switch strings.ToUpper(a.flags['m']) {
	case "PERSISTENT":
		kind, mode = client.PersistentWatch, proto.WatchPersistent
	case "", "PERSISTENT_RECURSIVE":
	default:
		return errorf("%s", a.usage)
	}
	if len(a.args) != 1 {
		return errorf("%s", a.usage)
	}
	path, err := s.path(a)
	if err != nil {
		return err
	}
	if _, err = s.ask(ctx, a.args[0], &proto.AddWatchRequest{Path: path, Mode: mode}); err == nil {
		s.zk.Watch(kind, path)
	}
	return err
}

// runRemoveWatches removes watches of this session. It follows ZooKeeper's Java client in two ways.
// It fails without contacting the server if the session has no watch on the path. And it generates
// the "watch removed" events locally.
func runRemoveWatches(s *shell, ctx context.Context, a arguments) error {
	path, err := s.path(a)
	if err != nil {
		return err
	}
	kinds, watcher := []client.WatchKind{client.DataWatch, client.ExistWatch,
		client.ChildWatch, client.PersistentWatch, client.RecursiveWatch}, proto.WatcherAny
	switch {
	case a.has('c'):
		kinds, watcher = []client.WatchKind{client.ChildWatch, client.PersistentWatch, client.RecursiveWatch}, proto.WatcherChildren
	case a.has('d'):
		kinds, watcher =
			[]client.WatchKind{client.DataWatch, client.ExistWatch, client.PersistentWatch, client.RecursiveWatch}, proto.WatcherData
	}
	if !s.zk.Watching(path, kinds...) {
		return errorf("%v for %s", proto.NoWatcher, a.args[0])
	}
	if _, err := s.ask(ctx, a.args[0],
		&proto.WatchesRequest{Type: proto.OpRemoveWatches, Path: path, Watcher: watcher}); err != nil && !a.has('l') {
		return err
	}
	told := map[string]bool{}
	for _, kind := range s.zk.Unwatch(path, kinds...) {
		if event := kind.Removed(); !told[event] {
			told[event] = true
			s.printEvent(client.Event{State: client.Connected, Kind: event, Path: a.args[0]})
		}
	}
	return nil
}
